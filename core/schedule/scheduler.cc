// Scheduler: which schedules exist, which node fires them, and what other nodes have fired.
#include "core/schedule/scheduler.h"

namespace headrace::schedule {
namespace {

// The wall clock may be set, and the machine may be suspended.
constexpr Millis kLookAtClock{1'000};
constexpr std::uint64_t kStepsATurn = 1'000;

}  // namespace

Scheduler::Scheduler(NodeId self, SharedSettings& settings, const Declared& declared,
                     Random& random, Port port)
    : self_(self),
      settings_(settings),
      declared_(declared),
      random_(random),
      port_(std::move(port)),
      exchange_(marks_,
                {[this](const Mark& mark) { return hear(mark); },
                 [this](const NodeId& node, std::uint64_t serial) { heard_by(node, serial); },
                 [this](MonoTime now, const NodeId& node) { settings_.compare_soon(now, node); },
                 [this](WallTime now, const NodeId& node) {
                   heard_at_[node] = now;
                   if (std::exchange(awaits_stores_, false)) assign_at_ = {};
                 }}) {}

Result<void> Scheduler::open(Turn& turn, const Snapshot& store) {
  opened_ = turn.mono;
  if (auto opened = marks_.open(turn, store); !opened) return opened;
  const auto& all = settings_.table().all();
  for (auto at = all.lower_bound(kRecords); at != all.end() && at->first.starts_with(kRecords);
       ++at)
    follow_record(turn, at->first);
  for (const auto& name : marks_.names()) {
    const auto at = entries_.find(name);
    if (at == entries_.end()) {
      marks_.erase(name);
    } else if (!at->second.mark->stood_in.empty()) {
      stood_in_[name] = marks_.serial_of(name);
    }
  }
  doubt();
  note_absence(turn.wall);
  return {};
}

// --- Records.

void Scheduler::follow_record(Turn& turn, const std::string& record) {
  if (record.starts_with(kRecords)) follow(turn, record.substr(kRecords.size()));
  if (record.starts_with(kStoreNames)) assign_at_ = {};  // A node may have retired.
}

Scheduler::Entry* Scheduler::find(const std::string& name, std::uint64_t born) {
  const auto at = entries_.find(name);
  return at != entries_.end() && at->second.record.born == born ? &at->second : nullptr;
}

void Scheduler::follow(Turn& turn, const std::string& name, bool made_here) {
  const auto record_name = std::string(kRecords) + name;
  const StoredSetting* stored = settings_.find(record_name);
  if (stored == nullptr || !stored->value) return forget(name);
  const auto version = wire::setting_hash({record_name, stored->stamp});
  if (const auto at = entries_.find(name); at != entries_.end() && at->second.version == version)
    return;
  Record record;
  if (!check_schedule_name(name) || !call::from_bytes(*stored->value, record)) {
    turn.note(LogCode::warning("schedule.setting_invalid"),
              "ignoring the cluster setting " + record_name + ": it is not a valid schedule");
    return forget(name);
  }
  const bool is_new = find(name, record.born) == nullptr;
  if (is_new && entries_.contains(name)) forget(name);
  Entry& entry = entries_[name];
  if (!is_new) count(entry, false);
  entry.version = version;
  entry.definition = definition_hash(record.as_declared());
  entry.mark = &marks_.of(name, record.born);
  entry.times = Times::make(name, record.definition, port_.find_zone);
  if (is_new || record.since != entry.record.since) entry.defined_here = made_here;
  // A move sets `since` too, but only a resume or a change of times gives up the earlier times.
  if (!is_new && record.since != entry.record.since && record.home == entry.record.home &&
      !entry.mark->gaps.empty()) {
    entry.mark->gaps.close_through(record.since);
    marks_.changed(*entry.mark, false);
  }
  entry.record = std::move(record);
  count(entry, true);
  entry.declared_at = turn.mono;
  entry.catches_up = entry.filled_through = {};
  entry.told_orphan = false;
  if (is_new && made_here) {  // No node has a mark for this record yet.
    entry.role = Role::kHome;
    entry.informed = true;
  }
  assign(turn, entry);
  if (is_new && made_here && entry.informed) await_confirmation(turn, entry);
  if (!entry.times && entry.role != Role::kNone)
    turn.note(LogCode::warning("schedule.cannot_fire"),
              entry.times.error().message + "; the schedule does not fire");
}

// Two nodes can create the same schedule at once. Each would be its home, and fire it, until the
// other's record arrives.
void Scheduler::await_confirmation(Turn& turn, Entry& entry) {
  if (!exchange_.lowest()) return;  // This node is alone.
  entry.unconfirmed = true;
  arm(entry);
  // A question that left before the record would get an outdated answer.
  turn.when(settings_.stored(turn),
            [this, name = entry.name(), born = entry.record.born](Turn& later) {
              unconfirmed_.push_back({name, born, later.mono});
              compare_at_ = later.mono;
            });
}

void Scheduler::confirm(const Now& now) {
  for (; !unconfirmed_.empty(); unconfirmed_.pop_front()) {
    const Unconfirmed& oldest = unconfirmed_.front();
    Entry* entry = find(oldest.name, oldest.born);
    if (entry == nullptr) continue;
    if (!exchange_.records_agree(now.mono, oldest.stored)) break;
    entry->unconfirmed = false;
    arm(*entry);
  }
  if (unconfirmed_.empty() || now.mono < compare_at_) return;
  compare_at_ = now.mono + Exchange::kAskAgain;
  exchange_.compare_records(now.mono);
}

void Scheduler::count(const Entry& entry, bool in) {
  const auto& ended = entry.record.ended;
  const auto bytes = entry.record.definition.item.size();
  if (!ended) {
    digest_ = in ? digest_ + entry.version : digest_ - entry.version;
    exchange_.set_digest(digest_);
  } else if (in) {
    ended_.emplace(ended->at, entry.name());
    ended_bytes_ += bytes;
  } else {
    ended_.erase({ended->at, entry.name()});
    ended_bytes_ -= bytes;
  }
}

void Scheduler::forget(const std::string& name) {
  const auto at = entries_.find(name);
  if (at == entries_.end()) return;
  at->second.role = Role::kNone;
  arm(at->second);
  count(at->second, false);
  entries_.erase(at);
  stood_in_.erase(name);
  marks_.erase(name);
}

bool Scheduler::is_undeclared(const Now& now, const Entry& entry) const {
  return entry.record.declarer.kind != DeclaredBy::kPerson &&
         now.mono - entry.declared_at > kDeclaredWithin &&
         !declared_.anywhere(name_hash(entry.name()));
}

// An offline daemon still has its file, until it retires or is forgotten.
bool Scheduler::awaits_its_daemon(const Entry& entry) const {
  const Declarer& by = entry.record.declarer;
  return by.kind == DeclaredBy::kFile && by.node != self_ && !exchange_.is_there(by.node) &&
         !settings_.is_retired(by.node) &&
         settings_.table().all().contains(std::string(kStoreNames) + by.node.hex());
}

bool Scheduler::is_orphan(const Now& now, const Entry& entry) const {
  return is_undeclared(now, entry) && !awaits_its_daemon(entry);
}

// While an instance of the program still declares the old name, the schedule goes on.
bool Scheduler::is_renamed(const Entry& entry) const {
  return !entry.record.renamed_to.empty() && !declared_.anywhere(name_hash(entry.name()));
}

// --- Who fires.

void Scheduler::set_there(const NodeId& node, bool there) {
  if (!exchange_.set_there(node, there)) return;
  assign_at_ = {};
  absent_.erase(node);
  if (there) {
    away_.erase(node);
  } else {
    away_.insert(node);
  }
}

void Scheduler::set_refused(std::set<NodeId> nodes) {
  if (nodes == refused_) return;
  refused_ = std::move(nodes);
  assign_at_ = {};
}

// Returns zero if no node fires the schedule.
NodeId Scheduler::who_fires(const Record& record) const {
  const auto home = port_.successor(record.home);
  const bool gone = settings_.is_retired(home);
  if (!gone && (home == self_ || exchange_.is_there(home))) return home;
  const bool is_down = away_.contains(home) && !refused_.contains(home);
  if (!gone && !(record.definition.failover && is_down && !port_.is_set(home))) return {};
  const auto lowest = exchange_.lowest();
  if (settings_.is_retired(self_)) return lowest.value_or(NodeId{});
  return std::min(self_, lowest.value_or(self_));
}

// No other node can have fired it, so a set need not wait for the marks of a host that has died.
bool Scheduler::fires_alone(const Record& record) const {
  return record.home == self_ && !record.definition.failover && port_.is_set(self_);
}

void Scheduler::assign(const Now& now, Entry& entry) {
  // A daemon that has returned needs a moment to define its schedules again.
  const bool awaits = awaits_its_daemon(entry);
  if (std::exchange(entry.awaited_daemon, awaits) && !awaits) entry.declared_at = now.mono;
  const auto home = port_.successor(entry.record.home);
  if (home != self_ && !exchange_.is_there(home) && !away_.contains(home)) {
    const auto until = absent_.try_emplace(home, now.mono + kMetWithin).first->second;
    if (until <= now.mono) {
      away_.insert(home);
    } else {
      assign_at_ = std::min(assign_at_, until);
    }
  }
  const auto role = entry.record.ended || who_fires(entry.record) != self_ ? Role::kNone
                    : home == self_                                        ? Role::kHome
                                                                           : Role::kStandIn;
  if (role == Role::kHome && entry.record.definition.failover && port_.is_set(self_))
    to_mend_.insert(entry.name());
  may_be_home_ |= role == Role::kHome;
  if (std::exchange(entry.role, role) != role) {
    entry.informed = role == Role::kHome && fires_alone(entry.record);
    wants_round_ |= role != Role::kNone;
  }
  arm(entry);
}

// Others may have taken this node for dead, and have fired or changed its schedules meanwhile.
void Scheduler::doubt() {
  ++doubts_;
  for (auto& [name, entry] : entries_) {
    if (entry.role == Role::kNone || fires_alone(entry.record)) continue;
    entry.informed = false;
    wants_round_ = true;
    holds_jobs_ |= entry.record.definition.failover && entry.role == Role::kHome &&
                   entry.mark->last_is_open() && entry.mark->made != WallTime{} &&
                   settings_.knows_keepers();
    arm(entry);
  }
  holding_ |= holds_jobs_;
}

void Scheduler::note_absence(WallTime now) {
  back_at_ = now;
  for (auto& [name, entry] : entries_) entry.defined_here = false;
}

// --- What others have fired.

// Returns a store whose marks have not arrived since that time, or zero.
NodeId Scheduler::unheard_store(WallTime since) const {
  const auto& all = settings_.table().all();
  for (auto at = all.lower_bound(kStoreNames);
       at != all.end() && at->first.starts_with(kStoreNames); ++at) {
    const auto store = NodeId::parse(at->first.substr(kStoreNames.size()));
    if (!store || !at->second.value || *store == self_ || settings_.is_retired(*store)) continue;
    const auto heard = heard_at_.find(*store);
    if (heard == heard_at_.end() || heard->second < since) return *store;
  }
  return {};
}

bool Scheduler::may_fill_gap(const Entry& entry) const {
  if (entry.mark->gaps.empty()) return false;
  const auto& gap = entry.mark->gaps.oldest();
  const auto due = entry.times->next(gap.after);
  if (!due || *due > gap.through) return true;  // Nothing is left to fire.
  // A node whose clock is ahead leaves a gap that ends in this node's future.
  const WallTime now = looked_at_.value_or(back_at_);
  return *due <= now && unheard_store(gap.through <= now ? gap.through : *due).is_zero();
}

bool Scheduler::hear(const Mark& told) {
  Entry* entry = find(told.name, told.born);
  if (entry == nullptr) return false;
  Mark& mark = *entry->mark;
  for (const auto due : told.stood_in) {
    // Only a home node drops a duplicate, and only one that it added as the home. So one job stays.
    if (entry->role != Role::kHome || due > mark.made || std::ranges::count(mark.stood_in, due) > 0)
      continue;
    ++dropping_;
    port_.drop(firing_id(told.name, due), [this] { --dropping_; });
  }
  if (!mark.merge(told)) return true;
  marks_.changed(mark, false);
  arm(*entry);
  return true;
}

void Scheduler::heard_by(const NodeId& node, std::uint64_t serial) {
  std::erase_if(stood_in_, [&](const auto& one) {
    Entry& entry = entries_.at(one.first);
    if (one.second > serial || port_.successor(entry.record.home) != node) return false;
    entry.mark->stood_in.clear();
    marks_.changed(*entry.mark, false);
    return true;
  });
}

void Scheduler::ended(const std::vector<std::string>& tags, const ScheduleOutcome& job) {
  if (tags.empty() || !tags.back().starts_with(kTag)) return;
  const auto at = entries_.find(std::string_view(tags.back()).substr(kTag.size()));
  if (at != entries_.end() && !at->second.record.ended && at->second.mark->merge(job))
    marks_.changed(*at->second.mark, true);
}

// --- A turn.

void Scheduler::fire_due(Turn& turn, Conditions conditions) {
  conditions_ = conditions;
  if (turn.mono >= assign_at_) {
    assign_at_ = kNever;
    for (auto& [name, entry] : entries_) assign(turn, entry);
  }
  if (conditions.view && !to_mend_.empty()) mend_failover(turn);
  follow_clock(turn);
  if (conditions.view && std::exchange(wants_round_, false)) exchange_.begin_round(turn.mono);
  if (digest_ == 0) holds_jobs_ = false;
  if (exchange_.end_round(turn.mono)) {
    holds_jobs_ = false;
    for (auto& [name, entry] : entries_) {
      if (entry.role != Role::kNone && !std::exchange(entry.informed, true)) arm(entry);
    }
  }
  confirm(turn);
  holding_ = holds_jobs();
  for (std::uint64_t steps = 0; conditions.open && steps < kStepsATurn && !timers_.empty() &&
                                timers_.begin()->first <= turn.wall;)
    steps += step(turn, entries_.find(timers_.begin()->second)->second);
  if (marks_.has_rows()) port_.write(turn, marks_.take_rows());
}

void Scheduler::end_turn(Turn& turn) {
  if (std::exchange(has_fired_, false)) stored_ = {.synced = turn.commit()};
  exchange_.end_turn(turn, stored_);
}

MonoTime Scheduler::next_timer(const Now& now) const {
  if (marks_.has_rows() || (wants_round_ && conditions_.view)) return now.mono;
  if (digest_ == 0) return kNever;
  Micros wait = kLookAtClock;
  if (conditions_.open && !timers_.empty())
    wait = std::clamp(timers_.begin()->first, now.wall, now.wall + wait) - now.wall;
  const auto compare_at = unconfirmed_.empty() ? kNever : compare_at_;
  return std::max(now.mono,
                  std::min({now.mono + wait, assign_at_, compare_at, exchange_.next_timer()}));
}

}  // namespace headrace::schedule
