#include "core/replica/primary.h"

#include <algorithm>
#include <tuple>

#include "core/base/timers/replicas.h"

namespace headrace::replica {
namespace {

constexpr Millis kDisbandFor{600};  // Long enough to repeat the notice a few times.
constexpr Millis kTellFormerEvery{2'000};
constexpr Millis kRepeatRemovalWithin{10'000};  // A later request counts as a new one.

}  // namespace

Primary::Primary(Context& context)
    : self_(context),
      term_(context.ballot.term),
      elected_at_(context.turn.mono),
      beat_at_(elected_at_),
      tell_former_at_(elected_at_) {
  self_.primary = self_.options.host;
  follow_config();
  const auto id = static_cast<std::uint32_t>(1 + self_.random.below(UINT32_MAX));
  first_ = append(Entry(term_, with_new_term(self_.log, term_, id)));
}

Index Primary::append(Entry entry) {
  HEADRACE_CHECK(term_ == self_.ballot.term);
  appended_at_ = self_.turn.mono;
  self_.log.append(self_.turn.batch(Level::kDisk), std::move(entry));
  return self_.log.last();
}

const FollowerProgress* Primary::follower_of(const NodeId& host) const {
  const auto at = followers_.find(host);
  return at != followers_.end() ? &at->second : nullptr;
}

void Primary::on_reply(const NodeId& from, const Head& head, const Body& reply) {
  const auto at = followers_.find(from);
  if (at == followers_.end()) return;
  FollowerProgress& follower = at->second;
  const bool is_member = head.from == follower.replica();
  // Such a member may have any term, and must not depose a primary that has a quorum.
  if (is_member && finds_divergence(head, reply)) follower.on_divergence();
  if (is_member && follower.has_diverged()) return;
  if (is_member && head.term > term_) return self_.enter_term(head.term);
  if (is_member && head.term < term_) return;
  if (const auto* beat = std::get_if<HeartbeatReply>(&reply)) return follower.on_reply(head, *beat);
  if (!is_member) return;
  if (const auto* appended = std::get_if<AppendReply>(&reply)) follower.on_reply(*appended);
  if (const auto* copied = std::get_if<CopyProgress>(&reply)) follower.on_reply(*copied);
}

bool Primary::finds_divergence(const Head& head, const Body& reply) const {
  const auto* beat = std::get_if<HeartbeatReply>(&reply);
  if (beat == nullptr || beat->blank) return false;
  return beat->condition.diverged ||
         has_diverged(self_.log, beat->condition.position, head.term <= term_);
}

void Primary::on_vote_request(const NodeId& from, const Head& head) {
  if (may_change() && self_.config().find(from) == nullptr)
    self_.send(from, head.from, RemovalNotice{RemovalNotice::Why::kRemoved});
}

// --- Each turn.

void Primary::end_turn() {
  advance_commit();
  if (may_change()) tend_members();
  if (may_change()) tend_damage();
  const MonoTime now = self_.turn.mono;
  if (now >= appended_at_ + limits::kReplicaIdleWrite && !followers_.empty() && lease())
    propose({});
  if (now >= beat_at_) beat();
  if (disbanded_at_ != kNever) return;
  for (auto& [host, follower] : followers_) {
    follower.pump();
    // A learner may not know the set's node yet.
    const bool probes = self_.config().is_voter(host, follower.replica());
    node_reach_.expect(now, host, self_.node_is_open && follower.in_touch() && probes);
  }
  if (had_wrong_clock_) static_cast<void>(transfer({}));
  if (!transfer_ || transfer_->told) return;
  const FollowerProgress& heir = followers_.at(transfer_->to);
  transfer_->told = heir.match() == self_.log.last();
  if (transfer_->told) self_.send(transfer_->to, heir.replica(), TakeOver{});
}

MonoTime Primary::next_timer() const {
  if (disbanded_at_ != kNever) return beat_at_;
  return std::min(beat_at_, std::max(lease_end(), elected_at_ + limits::kReplicaLease));
}

void Primary::advance_commit() {
  const auto index = self_.config().reached_by_quorum<Index>([this](const Member& member) {
    if (!is_self(member)) return followers_.at(member.host).match();
    return self_.synced.term == term_ ? self_.synced.index : 0;
  });
  // An entry of an earlier term could still be overwritten, even if a quorum has that entry.
  if (index >= first_) self_.log.commit(index);
}

void Primary::beat() {
  const MonoTime now = self_.turn.mono;
  beat_at_ = now + limits::kReplicaHeartbeat;
  if (disbanded_at_ != kNever) {
    for (const auto& [host, follower] : followers_)
      self_.send(host, follower.replica(), RemovalNotice{RemovalNotice::Why::kDissolved});
    if (now >= disbanded_at_) self_.end(Ending::Why::kDissolved, "the set has been dissolved");
    return;
  }
  Log& log = self_.log;
  const Index limit = log.index_keeping(self_.options.log_bytes);
  Index trim = log.applied();
  for (const auto& [host, follower] : followers_) trim = std::min(trim, follower.may_trim(limit));
  log.trim(self_.turn.batch(Level::kOs), trim);
  for (auto& [host, follower] : followers_) {
    follower.beat(trim);
    // A replica ID that has been replaced never becomes a member again.
    if (const auto& other = follower.stranger(); other && !other->blank && may_change())
      self_.send(host, other->replica, RemovalNotice{RemovalNotice::Why::kReplaced});
    // The lease shows that a quorum shares this primary's history.
    if (follower.has_diverged() && lease())
      self_.send(host, follower.replica(), RemovalNotice{RemovalNotice::Why::kDiverged});
  }
  if (now < tell_former_at_) return;
  tell_former_at_ = now + kTellFormerEvery;
  for (const NodeId& host : self_.config().former)
    self_.send(host, {}, RemovalNotice{RemovalNotice::Why::kSuperseded});
}

Index Primary::matched_by_all() const {
  Index index = self_.log.last();
  for (const auto& [host, follower] : followers_) {
    if (follower.in_touch()) index = std::min(index, follower.match());
  }
  return index;
}

// --- The lease.

MonoTime Primary::lease_end() const {
  const auto confirmed = self_.config().reached_by_quorum<MonoTime>([this](const Member& member) {
    return is_self(member) ? kNever : followers_.at(member.host).confirmed_at();
  });
  return confirmed == kNever ? kNever : confirmed + limits::kReplicaLease;
}

std::optional<Lease> Primary::lease() const {
  const MonoTime until = lease_end();
  if (transfer_ || had_wrong_clock_ || disbanded_at_ != kNever || self_.readable < first_ ||
      self_.turn.mono >= until)
    return {};
  return Lease{term_, until};
}

// The set's node reads the clock before it proposes, so nothing that follows from a wrong time is
// committed. The host stays primary without a lease, because its log may be the only complete one.
void Primary::check_clock() {
  if (had_wrong_clock_ || !self_.has_wrong_clock(self_.options.host)) return;
  had_wrong_clock_ = true;
  self_.note(LogCode::warning("replica.clock_wrong"),
             "the clock of this host disagrees with the clocks of the other hosts, so another host "
             "becomes the primary; synchronize the clocks");
}

bool Primary::cannot_commit() const {
  const auto since = self_.config().reached_by_quorum<MonoTime>([this](const Member& member) {
    return is_self(member) ? kNever : followers_.at(member.host).stalled_since();
  });
  return since <= self_.turn.mono - limits::kReplicaDiskHang;
}

bool Primary::hides_node() const {
  const auto is_missed = [this](const Member& member) {
    return node_reach_.misses(self_.turn.mono, member.host, limits::kReplicaNodeUnreached);
  };
  const auto reaches = [&](const Member& member) {
    return is_self(member) || (followers_.at(member.host).in_touch() && !is_missed(member));
  };
  return std::ranges::any_of(self_.config().members, is_missed) &&
         !self_.config().has_quorum(reaches);
}

std::optional<std::string> Primary::why_over() const {
  const MonoTime now = self_.turn.mono;
  if (self_.ballot.term != term_) return "another replica has begun a later term";
  if (disbanded_at_ != kNever) return {};
  if (transfer_ && transfer_->told) return "another host takes over";
  if (transfer_ && now >= transfer_->until) return "its successor did not catch up in time";
  if (had_wrong_clock_ && !transfer_ && !self_.has_wrong_clock(self_.options.host))
    return "its lease ended while its clock was wrong";
  const bool has_served = self_.readable >= first_;
  if (now < lease_end() || (!has_served && now < elected_at_ + limits::kReplicaLease)) return {};
  return "it has lost contact with a quorum";
}

bool Primary::quorum_has_room() const {
  return self_.config().has_quorum([this](const Member& member) {
    if (is_self(member)) return self_.room;
    const FollowerProgress& follower = followers_.at(member.host);
    return follower.has_room() && follower.in_touch();
  });
}

NodeId Primary::best_successor(const NodeId& only) const {
  const auto rank = [](const FollowerProgress& one) {
    return std::tuple(!one.is_damaged(), one.has_room(), one.match());
  };
  NodeId best;
  for (const auto& [id, follower] : followers_) {
    const bool can_lead = self_.config().is_voter(id, follower.replica()) &&
                          follower.has_caught_up() && follower.works() &&
                          !self_.has_wrong_clock(id);
    if (!can_lead || (!only.is_zero() && id != only)) continue;
    if (best.is_zero() || rank(follower) > rank(followers_.at(best))) best = id;
  }
  return best;
}

Result<void> Primary::transfer(const NodeId& host) {
  if (host == self_.options.host && !transfer_) return {};
  if (transfer_ && (host.is_zero() || host == transfer_->to)) return {};
  if (transfer_) return fail(Code::kFull, "the primary is already handing over to another host");
  if (const FollowerProgress* named = follower_of(host); named != nullptr && named->is_damaged()) {
    return fail(Code::kUnreachable, "the replica of node " + self_.config().find(host)->name +
                                        " is damaged, and has not been rebuilt yet");
  }
  const NodeId to = best_successor(host);
  if (to.is_zero()) {
    const Member* member = self_.config().find(host);
    if (member != nullptr && self_.has_wrong_clock(host)) {
      return fail(Code::kInvalid,
                  "the clock of node " + member->name +
                      " disagrees with the clocks of the other hosts; correct it first");
    }
    return fail(Code::kUnreachable,
                member != nullptr
                    ? "node " + member->name + " is offline, or its replica is not up to date"
                    : "no such host has an up-to-date replica");
  }
  transfer_ = Transfer{to, self_.turn.mono + timers::kResignWithin};
  return {};
}

void Primary::disband() {
  disbanded_at_ = std::min(disbanded_at_, self_.turn.mono + kDisbandFor);
  beat_at_ = self_.turn.mono;
}

// --- Members.

// Any two majorities overlap only if one change is committed before the next one begins. That
// includes a change of an earlier term, which the first entry of this term settles.
Result<void> Primary::may_change() const {
  if (lease() && !self_.log.is_changing()) return {};
  return fail(Code::kFull, "another change of the replica set is in progress");
}

void Primary::change(Config config) {
  append(Entry(term_, std::move(config)));
  follow_config();
  beat_at_ = self_.turn.mono;
}

void Primary::follow_config() {
  const Config& config = self_.config();
  std::erase_if(followers_, [&](const auto& one) {
    const Member* member = config.find(one.first);
    return member == nullptr || member->replica != one.second.replica();
  });
  for (const Member& member : config.members) {
    if (!is_self(member)) followers_.try_emplace(member.host, self_, member);
  }
}

void Primary::tend_members() {
  if (const auto gone = std::exchange(removed_, std::nullopt))
    self_.send(gone->host, gone->replica, RemovalNotice{RemovalNotice::Why::kRemoved});
  if (!self_.room && quorum_has_room() && transfer({})) {
    return self_.note(LogCode::warning("replica.primary_full"),
                      "the disk of this host is full, so another host becomes the primary");
  }
  const Config& now = self_.config();
  for (std::size_t i = 0; i < now.members.size(); ++i) {
    const Member& member = now.members[i];
    const FollowerProgress* follower = follower_of(member.host);
    if (follower == nullptr) continue;
    const auto& other = follower->stranger();
    const bool is_new = other && other->blank;
    if (!is_new && (member.voter || !follower->has_caught_up())) continue;
    if (is_new && member.voter) {
      self_.note(LogCode::warning("replica.replaced"),
                 "node " + member.name + " has lost its replica, which will be rebuilt");
    }
    Config next = now;
    next.members[i].voter = !is_new;
    if (is_new) next.members[i].replica = other->replica;
    return change(std::move(next));
  }
  if (now.phase == Phase::kForming && now.voters() == now.members.size())
    static_cast<void>(set_phase(Phase::kActive, {}));
}

Result<void> Primary::add(const NodeId& host, const std::string& name) {
  Config next = self_.config();
  if (next.find(host) != nullptr) return {};
  if (next.members.size() == limits::kReplicaHosts) {
    return fail(Code::kInvalid, "a replica set has at most " +
                                    std::to_string(limits::kReplicaHosts) +
                                    " hosts: remove a host first");
  }
  if (auto may = may_change(); !may) return may;
  next.members.push_back({host, name});
  std::erase(next.former, host);
  change(std::move(next));
  return {};
}

Result<void> Primary::remove(const NodeId& host) {
  const Member* member = self_.config().find(host);
  if (member == nullptr) return {};
  if (auto may = may_change(); !may) return may;
  Config next = self_.config();
  std::erase(next.members, *member);
  if (auto kept = check_quorum_stays(next, *member); !kept) return kept;
  if (is_self(*member)) {
    static_cast<void>(transfer({}));
    return fail(Code::kFull, "the primary is handing over to another host first");
  }
  removed_ = *member;
  change(std::move(next));
  return {};
}

Index Primary::renew(TestEntry& entry, Millis lifetime) {
  if (self_.turn.mono >= entry.until) entry = {propose({}), self_.turn.mono + lifetime};
  return entry.index;
}

bool Primary::quorum_works(const Config& config, const Demand& demand) const {
  const auto meets = [&](Index stored, bool room, bool damaged) {
    return stored >= demand.stored && (room || !demand.room) && (!damaged || !demand.intact);
  };
  return config.has_quorum([&](const Member& member) {
    if (member.host == demand.without) return false;
    if (is_self(member)) return meets(self_.synced.index, self_.room, self_.damaged);
    const FollowerProgress& follower = followers_.at(member.host);
    return follower.works() && meets(follower.match(), follower.has_room(), follower.is_damaged());
  });
}

// Damaged replicas may be the rest of the quorum only if no intact voter leaves. Otherwise a set
// with damage could never get rid of a lost host.
Result<void> Primary::check_quorum_stays(const Config& rest, const Member& leaving) {
  const auto host = describe(leaving);
  Demand demand{.room = quorum_has_room(),
                .intact = leaving.voter && host.in_touch && !host.damaged};
  std::erase_if(removals_, [this](const auto& one) { return self_.turn.mono >= one.second.until; });
  const bool seems_to_work = quorum_works(rest, demand);
  if (seems_to_work) {
    demand.stored = renew(removals_[leaving.host], kRepeatRemovalWithin);
    if (!quorum_works(rest, demand))
      return fail(Code::kFull, "the primary checks that the other hosts work");
  }
  removals_.erase(leaving.host);
  if (seems_to_work) return {};
  return fail(Code::kInvalid,
              "node " + leaving.name +
                  " cannot be removed, because the hosts that are working and intact would no "
                  "longer be a quorum; start, repair or remove the other hosts first");
}

Result<void> Primary::set_phase(Phase phase, const NodeId& heir) {
  Config next = self_.config();
  if (next.phase == phase && next.heir == heir) return {};
  if (auto may = may_change(); !may) return may;
  next.phase = phase;
  next.heir = heir;
  change(std::move(next));
  return {};
}

call::ReplicaView::Host Primary::describe(const Member& member) const {
  const FollowerProgress* follower = follower_of(member.host);
  auto host = follower != nullptr ? follower->describe() : self_.describe();
  host.misses_node =
      node_reach_.misses(self_.turn.mono, member.host, limits::kReplicaNodeUnreached);
  return host;
}

}  // namespace headrace::replica
