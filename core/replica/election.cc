#include "core/replica/election.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/base/timers/replicas.h"

namespace headrace::replica {
namespace {

constexpr Millis kPreVoteRound{300};                        // And up to twice as long.
constexpr Backoff kVoteRounds{Millis{500}, Millis{8'000}};  // The same. They grow for slow disks.

}  // namespace

Nanos Election::between(Nanos least, Nanos most) {
  return Nanos{self_.random.between(least.count(), most.count())};
}

void Election::wait(Millis extra) {
  stage_ = Stage::kWaiting;
  if (self_.hears_primary()) failures_ = 0;
  stand_at_ = self_.turn.mono;
  // No other replica can hold a lease, because a primary never removes itself.
  stand_at_ += self_.is_sole_voter()
                   ? Nanos{extra}
                   : extra + limits::kReplicaSilence + between({}, timers::kCandidateSpread);
  if (self_.config().members.empty()) stand_at_ = kNever;
}

void Election::tick(bool disk_busy) {
  if (self_.turn.mono < stand_at_) return;
  if (disk_busy && !self_.is_sole_voter()) {
    stand_at_ = self_.turn.mono + between(kPreVoteRound, 2 * kPreVoteRound);
    return;
  }
  self_.primary = {};
  campaign(VoteRequest::Why::kPreVote);
}

void Election::campaign(VoteRequest::Why why) {
  const bool real = why != VoteRequest::Why::kPreVote;
  if (real) self_.enter_term(self_.ballot.term + 1, self_.ballot.id);
  stage_ = real ? Stage::kVote : Stage::kPreVote;
  const Nanos round = real ? kVoteRounds.after_pauses(failures_++) : kPreVoteRound;
  stand_at_ = self_.turn.mono + between(round, 2 * round);
  granted_ = {self_.options.host};
  const VoteRequest request{why, self_.log.last(), self_.log.last_term()};
  for (const Member& member : self_.config().members) {
    if (member.host != self_.options.host) self_.promise(member.host, member.replica, request);
  }
  count();
}

void Election::count() {
  const auto agrees = [this](const Member& member) { return granted_.contains(member.host); };
  if (!self_.is_voter() || !self_.config().has_quorum(agrees)) return;
  if (stage_ == Stage::kPreVote) return campaign(VoteRequest::Why::kElection);
  stage_ = Stage::kWon;
  stand_at_ = kNever;
}

void Election::on_request(const NodeId& from, const Head& head, const VoteRequest& request,
                          bool is_primary) {
  BallotRow& ballot = self_.ballot;
  const bool pre_vote = request.why == VoteRequest::Why::kPreVote;
  const bool protects_lease =
      request.why != VoteRequest::Why::kTransfer && (is_primary || self_.hears_primary());
  if (!protects_lease && !pre_vote && head.term > ballot.term) {
    self_.enter_term(head.term);
    if (stage_ != Stage::kWaiting) wait();
  }
  const bool is_free =
      pre_vote ? head.term >= ballot.term
               : head.term == ballot.term && (ballot.vote.is_zero() || ballot.vote == head.from);
  const bool up_to_date =
      LogEnd{request.last_term, request.last} >= LogEnd{self_.log.last_term(), self_.log.last()};
  const VoteReply reply{pre_vote, head.term, !protects_lease && is_free && up_to_date,
                        self_.hears_primary() ? self_.primary : NodeId{}};
  if (pre_vote || !reply.granted) return self_.send(from, head.from, reply);
  ballot.vote = head.from;
  self_.save_ballot();
  self_.promise(from, head.from, reply);
  wait();
}

void Election::on_reply(const NodeId& from, const Head& head, const VoteReply& reply) {
  const Member* member = self_.config().find(from);
  if (member == nullptr || member->replica != head.from) return;
  answered_at_[from] = self_.turn.mono;
  ask_unknown_primary(reply.primary);
  if (head.term > self_.ballot.term) {
    self_.enter_term(head.term);
    if (stage_ == Stage::kVote) stage_ = Stage::kWaiting;
    if (stage_ == Stage::kWon) wait();
    return;
  }
  const Stage stage = reply.pre_vote ? Stage::kPreVote : Stage::kVote;
  if (!reply.granted || stage != stage_ || reply.asked_in != self_.ballot.term) return;
  granted_.insert(from);
  count();
}

// Only the primary can tell this host that it has been removed, and that primary may have joined
// the set after this replica's last Config.
void Election::ask_unknown_primary(const NodeId& host) {
  if (host.is_zero() || host == self_.options.host || self_.config().find(host) != nullptr) return;
  self_.promise(host, {},
                VoteRequest{VoteRequest::Why::kPreVote, self_.log.last(), self_.log.last_term()});
}

bool Election::has_heard(const NodeId& host) const {
  const auto at = answered_at_.find(host);
  return at != answered_at_.end() && self_.turn.mono < at->second + limits::kReplicaSilence;
}

}  // namespace headrace::replica
