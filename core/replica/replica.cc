#include "core/replica/replica.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/replica/survival.h"

namespace headrace::replica {
namespace {

constexpr Millis kAbstainFor{10'000};
constexpr Millis kSoleVoterRetry{1'000};

}  // namespace

Result<void> Replica::open(const Now& now, const Snapshot& store) {
  self_.heard_at = self_.turn.at(now).mono;
  auto ballot = get_row<BallotRow>(store);
  if (!ballot) return fail(ballot.error());
  const Options& options = self_.options;
  if (ballot->host != options.host) return fail(Code::kStore, "it belongs to another node");
  if (!ballot->place.empty() && !options.place.empty() && ballot->place != options.place)
    return fail(Code::kStore, std::string(kCopiedReplica) + ", so it may be out of date");
  if (auto opened = self_.log.open(store); !opened) return opened;
  if (ballot->term < self_.log.last_term()) return fail(Code::kStore, "its term has gone back");
  self_.ballot = std::move(*ballot);
  if (!options.place.empty()) self_.ballot.place = options.place;
  self_.save_ballot();  // Also syncs what has been found, before any vote or acknowledgement.
  election_.wait();
  return {};
}

void Replica::open_blank(const Now& now, std::optional<Config> remembered) {
  self_.heard_at = self_.turn.at(now).mono;
  self_.blank = std::move(remembered).value_or(Config{});
  self_.ballot = {.id = random_id<ReplicaId>(self_.random), .host = self_.options.host};
  election_.wait();
}

// A lease that has run out must end before an input can renew it.
Turn& Replica::at(const Now& now) {
  self_.turn.at(now);
  review_office();
  return self_.turn;
}

// --- Messages.

void Replica::receive(const Now& now, const NodeId& from, wire::Reader& in) {
  at(now);
  auto message = decode(in);
  if (!message || is_over() || from == self_.options.host) return;
  if (is_of_this_set(from, *message)) take(from, *message);
  review_office();
}

bool Replica::is_of_this_set(const NodeId& from, const Message& message) {
  const Head& head = message.head;
  const auto* heartbeat = std::get_if<Heartbeat>(&message.body);
  const Config& own = self_.config();
  if (head.set.is_zero()) return false;
  if (head.set == own.set && head.generation == own.generation) return true;

  const bool is_newer = head.set == own.set && head.generation > own.generation;
  if (config() == nullptr) {
    if (heartbeat == nullptr || !(own.set.is_zero() || is_newer || !self_.hears_primary()))
      return false;
    self_.blank = Config{head.set, heartbeat->name, head.generation};
    self_.ballot = {.id = random_id<ReplicaId>(self_.random), .host = self_.options.host};
    return true;
  }
  if (is_newer) {
    self_.end(Ending::Why::kSuperseded, "the set has been recovered at another host");
  } else if (head.set == own.set) {
    if (!std::holds_alternative<RemovalNotice>(message.body))
      self_.send(from, head.from, RemovalNotice{RemovalNotice::Why::kSuperseded});
  } else if (heartbeat != nullptr) {
    const Head back{head.set, head.generation, head.term, self_.ballot.id, head.from};
    const HeartbeatReply refusal{.addressed = head.to, .other_set = own.name};
    self_.output.sends.push_back({from, wire::Lane::kControl, encode({back, refusal})});
  }
  return false;
}

void Replica::take(const NodeId& from, Message& message) {
  const Head& head = message.head;
  Body& body = message.body;
  const bool for_me = head.to == self_.ballot.id;
  if (const auto* heartbeat = std::get_if<Heartbeat>(&body)) {
    if (for_me && !backup_.has_diverged_from(*heartbeat) && follows(from, head))
      return backup_.on_heartbeat(from, head, *heartbeat);
    if (self_.is_blank()) self_.heard_at = self_.turn.mono;
    return backup_.answer(from, head, *heartbeat);
  }
  if (const auto* dismissal = std::get_if<RemovalNotice>(&body))
    return on_dismissal(head, dismissal->why);
  if (const auto* probe = std::get_if<Probe>(&body)) {
    if (probe->way == Probe::Way::kToHost) return probes_.on_probe(from, head, *probe);
    if (primary_) primary_->on_probe_of_node(from, probe->way);
    return;
  }
  if (const auto* reply = std::get_if<ProbeReply>(&body)) return probes_.on_reply(from, *reply);
  if (const auto* request = std::get_if<VoteRequest>(&body)) {
    if (primary_) primary_->on_vote_request(from, head);
    if (for_me && !self_.is_blank())
      election_.on_request(from, head, *request, primary_.has_value());
    return;
  }
  if (!for_me) return;
  if (const auto* vote = std::get_if<VoteReply>(&body)) {
    election_.on_reply(from, head, *vote);
  } else if (auto* append = std::get_if<Append>(&body)) {
    if (follows(from, head)) backup_.on_append(from, head, std::move(*append));
  } else if (const auto* piece = std::get_if<CopyPiece>(&body)) {
    if (follows(from, head)) backup_.copy().on_piece(from, head, *piece);
  } else if (std::holds_alternative<TakeOver>(body)) {
    if (follows(from, head) && self_.is_voter()) election_.take_over();
  } else if (primary_) {
    primary_->on_reply(from, head, body);
  }
}

// Whether the sender is the primary of the latest term. If so, this replica becomes its backup.
bool Replica::follows(const NodeId& from, const Head& head) {
  if (head.term < self_.ballot.term || (head.term == self_.ballot.term && primary_)) return false;
  if (head.term > self_.ballot.term) self_.enter_term(head.term);
  if (primary_) leave_office("another replica has become the primary");
  self_.primary = from;
  self_.heard_at = self_.turn.mono;
  election_.wait();
  return true;
}

void Replica::on_dismissal(const Head& head, RemovalNotice::Why why) {
  using enum RemovalNotice::Why;
  if (why == kDissolved) return self_.end(Ending::Why::kDissolved, "the set has been dissolved");
  if (head.to != self_.ballot.id) return;
  if (why == kRemoved) self_.end(Ending::Why::kRemoved, "this host has been removed from the set");
  if (why == kReplaced)
    self_.end(Ending::Why::kDamaged, "the set has replaced it with another one");
  if (why == kDiverged && !self_.is_blank()) {
    self_.end(Ending::Why::kDiverged,
              "the other hosts have gone on without entries of this host's replica, probably "
              "because the files of a host were rolled back");
  }
}

// --- Leadership.

void Replica::review_office() {
  // A sole voter wins before its own vote is on disk. If it sent entries in that term, it could win
  // the same term again after a power loss, and send other entries under the same numbers.
  if (!primary_ && election_.has_won() && self_.synced_term == self_.ballot.term && !is_over()) {
    primary_.emplace(self_);
    self_.note(LogCode::info("replica.elected"),
               "this host is the primary in term " + std::to_string(self_.ballot.term));
  }
  if (!primary_) return;
  primary_->check_clock();
  if (const auto why = primary_->why_over()) leave_office(*why);
}

// A primary can keep its lease and yet be of no use.
void Replica::review_service() {
  if (!primary_ || self_.is_sole_voter() || abstain_ != Millis{0}) return;
  if (self_.disk_wait() >= limits::kReplicaDiskHang) {
    give_way(LogCode::warning("replica.disk_hangs"), "the disk of this host does not answer", true);
  } else if (primary_->cannot_commit()) {
    give_way(LogCode::warning("replica.cannot_commit"),
             "the other hosts answer this host, but do not store its entries", false);
  } else if (primary_->hides_node()) {
    give_way(LogCode::warning("replica.node_unreached"),
             "the other hosts do not reach the ports of the set's node at this host", true);
  }
}

void Replica::give_way(LogCode code, const std::string& why, bool may_transfer) {
  abstain_ = kAbstainFor;
  self_.note(code, why + ", so another host becomes the primary");
  if (!may_transfer || !primary_->transfer({})) leave_office(why);
}

void Replica::leave_office(const std::string& why) {
  primary_.reset();
  if (self_.primary == self_.options.host) self_.primary = {};
  election_.wait(std::exchange(abstain_, Millis{0}));
  self_.note(LogCode::info("replica.stepped_down"),
             "this host is no longer the primary, because " + why);
}

std::optional<Lease> Replica::lease() const {
  return primary_ && !is_over() ? primary_->lease() : std::nullopt;
}

Index Replica::propose(const Now& now, const WriteBatch& rows) {
  at(now);
  return primary_ && lease() ? primary_->propose(rows) : 0;
}

template <typename Use>
Result<void> Replica::as_primary(const Now& now, const Use& use) {
  at(now);
  if (primary_ && !is_over()) return use(*primary_);
  return fail(Code::kFull, "this host is not the primary of its replica set");
}

Result<void> Replica::add(const Now& now, const NodeId& host, const std::string& name) {
  return as_primary(now, [&](Primary& primary) { return primary.add(host, name); });
}

Result<void> Replica::remove(const Now& now, const NodeId& host) {
  return as_primary(now, [&](Primary& primary) { return primary.remove(host); });
}

Result<void> Replica::set_phase(const Now& now, Phase phase, const NodeId& heir) {
  return as_primary(now, [&](Primary& primary) { return primary.set_phase(phase, heir); });
}

Result<void> Replica::transfer(const Now& now, const NodeId& host) {
  return as_primary(now, [&](Primary& primary) { return primary.transfer(host); });
}

Result<void> Replica::disband(const Now& now) {
  return as_primary(now, [](Primary& primary) {
    primary.disband();
    return Result<void>();
  });
}

void Replica::step_down(const Now& now, const std::string& why) {
  at(now);
  if (!primary_) return;
  abstain_ = self_.is_sole_voter() ? kSoleVoterRetry : kAbstainFor;
  if (!primary_->transfer({})) leave_office(why);
}

// --- The disk.

void Replica::on_commit(const Now& now, CommitNumber written, CommitNumber synced) {
  written_ = std::max(written_, written);
  synced_ = std::max(synced_, synced);
  for (const Write& write : writes_) {
    if (write.number > written_) break;
    self_.readable = std::max(self_.readable, write.applied);
    if (write.number > synced_) continue;
    self_.synced = write.last;
    self_.synced_term = write.term;
  }
  const auto is_done = [this](const Write& write) {
    return write.number <= (write.level == Level::kDisk ? synced_ : written_);
  };
  while (!writes_.empty() && is_done(writes_.front())) writes_.pop_front();
  self_.writing_since = writes_.empty() ? kNever : writes_.front().since;
  at(now);
}

void Replica::on_copied(const Now& now) {
  at(now);
  if (!is_over()) backup_.copy().on_written();
}

Output Replica::end_turn(const Now& now) {
  at(now);
  Log& log = self_.log;
  const Index applied = log.applied();
  if (!is_over()) {
    if (!primary_) election_.tick(synced_ < last_to_sync_);
    review_office();
    review_service();
    if (primary_) primary_->end_turn();
    review_office();
    probes_.tick();
    log.apply(self_.turn.batch(Level::kOs));
    // A backup that lags by more than a window is served from the disk.
    log.evict(!primary_ ? log.last()
                        : std::max(primary_->matched_by_all(),
                                   log.index_keeping(2 * self_.options.window_bytes)));
  }
  check_marks();
  hand_out_writes(log.applied() > applied);
  Output& output = self_.output;
  for (; !promises_.empty() && promises_.front().first <= synced_; promises_.pop_front())
    output.sends.push_back(std::move(promises_.front().second));
  for (; !reads_.empty() && reads_.front().after <= written_; reads_.pop_front())
    output.reads.push_back(std::move(reads_.front().task));
  return std::exchange(output, {});
}

// A mistake here would damage every replica, so the process ends before it writes or sends.
void Replica::check_marks() {
  if (self_.is_blank()) return;
  const Log& log = self_.log;
  const Marks now{self_.ballot.term, log.base(), log.applied(), log.committed()};
  const Marks before = std::exchange(marks_, now);
  HEADRACE_CHECK(now.term >= before.term && now.term >= log.last_term());
  HEADRACE_CHECK(now.base >= before.base && now.applied >= before.applied);
  HEADRACE_CHECK(now.committed >= before.committed);
  HEADRACE_CHECK(now.base <= now.applied && now.applied <= now.committed);
  HEADRACE_CHECK(now.committed <= log.last());
}

void Replica::hand_out_writes(bool applied) {
  const Log& log = self_.log;
  auto turn = self_.turn.end();
  for (Commit& commit : turn.commits) {
    commit.early = applied && primary_;  // A read need not wait for the next entry's sync.
    if (commit.level == Level::kDisk) last_to_sync_ = commit.number;
    writes_.push_back({commit.number, commit.level, self_.turn.mono,
                       BaseRow{log.last(), log.last_term()}, log.applied(), self_.ballot.term});
  }
  if (!writes_.empty()) self_.writing_since = writes_.front().since;
  self_.output.commits = std::move(turn.commits);
  for (Read& read : turn.reads) reads_.push_back(std::move(read));
  for (Send& promise : std::exchange(self_.promises, {}))
    promises_.emplace_back(last_to_sync_, std::move(promise));
}

MonoTime Replica::next_timer() const {
  if (is_over()) return kNever;
  return std::min(probes_.next_timer(), primary_ ? primary_->next_timer() : election_.next_timer());
}

// --- Queries.

const Config* Replica::config() const {
  const Config& known = self_.blank ? *self_.blank : self_.log.applied_config();
  return known.members.empty() ? nullptr : &known;
}

call::ReplicaView Replica::view() const {
  using State = call::ReplicaView::State;
  if (config() == nullptr && (self_.config().set.is_zero() || !self_.hears_primary())) return {};
  const Config& latest = self_.config();
  const NodeId primary = primary_ || self_.hears_primary() ? self_.primary : NodeId{};
  call::ReplicaView view{.set = latest.set,
                         .name = latest.name,
                         .generation = latest.generation,
                         .phase = latest.phase,
                         .term = self_.ballot.term,
                         .last_index = self_.log.last(),
                         .primary = primary,
                         .changing = self_.log.is_changing(),
                         .last_term = self_.log.last_term()};
  view.state = primary.is_zero() ? State::kElecting : State::kBackup;
  if (self_.is_blank()) view.state = State::kEmpty;
  if (backup_.copy().is_active()) view.state = State::kCopying;
  if (primary_) view.state = State::kPrimary;
  for (const Member& member : latest.members) {
    call::ReplicaView::Host host{
        .id = member.host, .in_touch = member.host == primary || election_.has_heard(member.host)};
    if (member.host == self_.options.host) host = self_.describe();
    if (primary_) host = primary_->describe(member);
    host.name = member.name;
    host.voter = member.voter;
    host.wrong_clock = self_.has_wrong_clock(member.host);
    view.hosts.push_back(std::move(host));
  }
  return view;
}

}  // namespace headrace::replica
