// Scheduler: the calls that change schedules.
#include "core/base/random_id.h"
#include "core/schedule/programs.h"
#include "core/schedule/scheduler.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/schedules.h"
#include "headrace/limits/settings.h"

namespace headrace::schedule {
namespace {

using How = call::ChangeSchedule::How;
using Suspended = ScheduleDefinition::Suspended;

// Times up to `now` are not caught up.
void go_on_from(Record& record, WallTime now) {
  if (now >= kClockIsSet || record.since < kClockIsSet) record.since = now;
}

void set_suspended(Record& record, bool suspended, WallTime now) {
  if (std::exchange(record.suspended, suspended) && !suspended) go_on_from(record, now);
}

void set_origin(Record& record, const call::ChangeSchedule& call) {
  record.credential = call.credential;
  record.tenant = call.tenant;
}

void redefine(Record& record, const ScheduleDefinition& to, const Times& times, WallTime now) {
  const ScheduleDefinition& was = record.definition;
  if (std::tie(was.when, was.tz, was.first, was.last) !=
      std::tie(to.when, to.tz, to.first, to.last))
    go_on_from(record, now);
  if (to.suspended != Suspended::kAsItIs || was.suspended == Suspended::kYes)
    set_suspended(record, to.suspended == Suspended::kYes, now);
  if (was.first != to.first && record.since == now) record.since = times.since_for_first(now);
  record.definition = to;
  record.failover_withheld &= to.failover;
}

bool repeats(const Times& times, WallTime now) {
  const auto next = times.next(now);
  return next && times.next(*next);
}

}  // namespace

void Scheduler::change(Turn& turn, const call::ChangeSchedule& call, bool room,
                       const Answered& answered) {
  if (call.how == How::kRun)
    return room ? run(turn, call, answered) : answered(fail(no_room()), {});
  auto answer = call.how == How::kSet      ? set(turn, call, room)
                : call.how == How::kRemove ? remove(turn, call)
                : call.how == How::kPrune  ? prune(turn, call)
                : call.how == How::kMove   ? move(turn, call)
                                           : amend(turn, call);
  if (answer) answer->warning = fit_text(answer->warning, limits::kErrorBytes);
  answered(std::move(answer), settings_.stored(turn));
}

// A set fails over by itself, and a failover node could fire a time twice. Failover is turned off
// in the stored definition, because a store that starts while the set is offline cannot know that
// the home is a set.
void Scheduler::withhold_failover(Record& record) const {
  const NodeId home = port_.successor(record.home);
  const bool was_withheld = record.failover_withheld && home == record.home;
  record.definition = record.as_declared();
  record.failover_withheld = record.definition.failover && (was_withheld || port_.is_set(home));
  if (record.failover_withheld) record.definition.failover = false;
}

// The set has inherited these schedules, or their records were stored with failover.
void Scheduler::mend_failover(Turn& turn) {
  for (const auto& name : std::exchange(to_mend_, {})) {
    const auto at = entries_.find(name);
    if (at == entries_.end() || !at->second.record.definition.failover) continue;
    static_cast<void>(put(turn, name, at->second.record, random_id<wire::ChangeId>(random_)));
  }
}

// The record tells the new home how far the schedule has come, because the mark may arrive later.
Result<void> Scheduler::give_home(Turn& turn, const Entry& entry, const NodeId& home,
                                  const wire::ChangeId& change) {
  Record record = entry.record;
  record.definition = record.as_declared();
  record.failover_withheld = false;
  record.home = home;
  record.home_name = port_.name_of(home);
  record.since = entry.floor();
  return put(turn, std::string(entry.name()), std::move(record), change);
}

bool Scheduler::must_wait(const call::ChangeSchedule& call) const {
  const auto at = entries_.find(call.name);
  if (at == entries_.end()) return false;
  const Entry& entry = at->second;
  if (call.how == How::kSet) return call.program.handler != 0 && entry.unconfirmed;
  return call.how == How::kMove && entry.role == Role::kHome && (!entry.informed || entry.firing);
}

Result<ScheduleAnswer> Scheduler::move(Turn& turn, const call::ChangeSchedule& call) {
  const auto at = entries_.find(call.name);
  if (at == entries_.end() || at->second.record.ended) return fail(not_found(call.name));
  const Entry& entry = at->second;
  if (port_.successor(entry.record.home) == call.to) return view(turn, {call.name});
  if (entry.role != Role::kHome) {
    return fail(Code::kUnreachable,
                "cannot move schedule " + call.name + " without its home node " +
                    entry.record.home_name +
                    "; start that node, or remove the schedule and resume it at the new home");
  }
  if (!exchange_.is_there(call.to)) {
    return fail(Code::kUnreachable,
                "cannot move schedule " + call.name + ", because the new home node is offline");
  }
  return give_home(turn, entry, call.to, call.change).and_then([&] {
    return view(turn, {call.name});
  });
}

void Scheduler::move_to(Turn& turn, const NodeId& set) {
  if (!conditions_.open || !std::exchange(may_be_home_, false)) return;
  for (const auto& [name, entry] : entries_) {
    if (entry.role != Role::kHome) continue;
    if (entry.informed && !entry.firing)
      static_cast<void>(give_home(turn, entry, set, random_id<wire::ChangeId>(random_)));
    may_be_home_ |= entry.role == Role::kHome;
  }
}

std::size_t Scheduler::homed_here() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      entries_, [](const auto& one) { return one.second.role == Role::kHome; }));
}

Result<void> Scheduler::put(Turn& turn, const std::string& name, std::optional<Record> record,
                            const wire::ChangeId& change) {
  if (record) withhold_failover(*record);
  const auto record_name = std::string(kRecords) + name;
  const auto bytes = record ? std::optional(call::to_bytes(*record)) : std::nullopt;
  if (const StoredSetting* stored = settings_.find(record_name);
      stored != nullptr && stored->value == bytes)
    return {};
  return settings_.change(record_name, bytes, change).map([&](const auto&) {
    follow(turn, name, true);
  });
}

Record Scheduler::begin_anew(Record record, WallTime now) {
  const NodeId home = port_.new_home();
  return {.definition = record.as_declared(),
          .declarer = std::move(record.declarer),
          .home = home,
          .home_name = port_.name_of(home),
          .born = random_.next(),
          .since = now,
          .reached = record.reached,
          .credential = std::move(record.credential),
          .tenant = std::move(record.tenant),
          .program = std::move(record.program)};
}

bool Scheduler::is_store(const NodeId& node) const {
  return settings_.find(std::string(kStoreNames) + node.hex()) != nullptr &&
         !settings_.is_retired(node);
}

// A node with a store is recognized by its ID. A node without a store has a new ID at each start. A
// file is the same declarer for all nodes of a host that read it.
bool Scheduler::is_same(const Declarer& one, const Declarer& other) const {
  if (one.source == kSomeSource) return one.node == other.node && other.kind != DeclaredBy::kPerson;
  if (one.kind != other.kind) return false;
  if (one.node == other.node) return one.kind == DeclaredBy::kProgram || one.source == other.source;
  return (one.kind == DeclaredBy::kFile || !is_store(one.node)) && one.source == other.source &&
         one.host == other.host;
}

Error Scheduler::no_room() const {
  return {Code::kFull,
          "the disk of node " + port_.name_of(self_) + " is full: free some space and try again"};
}

bool Scheduler::stays_removed(const Record& before, const Declarer& by, bool changes) const {
  return before.ended && by.kind != DeclaredBy::kPerson && !changes &&
         !is_same(before.ended->by, by);
}

// Warns if a declaration undoes another declarer's change, or will itself be undone.
std::string Scheduler::warning_for(const Record& before, const call::ChangeSchedule& call,
                                   bool changes) const {
  const auto declares = describe(call.by) + " defines schedule " + call.name;
  const bool by_person = call.by.kind == DeclaredBy::kPerson;
  if (const auto& ended = before.ended) {
    if (by_person || (!ended->pruned && is_same(ended->by, call.by))) return {};
    return declares + ", which " + describe(ended->by) + " removed at " +
           format_rfc3339(ended->at) +
           (stays_removed(before, call.by, changes)
                ? ": the schedule "
                  "stays removed until its definition changes or you run `headrace schedule resume`"
                : ": the schedule is restored");
  }
  if (!changes || is_same(before.declarer, call.by)) return {};
  if (!by_person)
    return declares + " differently than " + describe(before.declarer) +
           " did: the new definition applies";
  if (before.declarer.kind == DeclaredBy::kPerson || before.declarer.source == call.by.source)
    return {};
  return describe(before.declarer) + " will change schedule " + call.name +
         " back the next time it defines the schedule";
}

// `before` is null if the name is new.
Result<void> Scheduler::check_set(const call::ChangeSchedule& call, const Record* before,
                                  const Times& times, const ScheduleDefinition& definition) const {
  const bool is_declared = !declared_.by_whom(name_hash(call.name), call.by.node).is_zero();
  if (before != nullptr && belongs_to_other_program(*before, call, is_declared)) {
    return fail(Code::kInUse,
                "cannot define schedule " + call.name + ", because it belongs to " +
                    describe(before->declarer) +
                    ", and two programs would each lose runs; choose another name (in Python with "
                    "name=), or run `headrace schedule remove " +
                    call.name + "` if this program replaces that one");
  }
  // A program sets its schedules at each start, also after they have finished.
  const bool is_known = before != nullptr && has_same_times(before->definition, definition);
  if (is_known || definition.last || times.next(times.since_for_first(call.time))) return {};
  return fail(Code::kInvalid, "schedule " + call.name +
                                  " would never fire, because its times have passed in the time "
                                  "zone " +
                                  times.zone() + "; give a later time or another `tz`");
}

// The schedules that `record` replaces, because its program has renamed them.
std::vector<std::string> Scheduler::earlier_names(const call::ChangeSchedule& call,
                                                  const Record& record) const {
  std::vector<std::string> names;
  if (!call.may_rename || is_of_task(record)) return names;
  const bool is_function = record.program.handler != 0;
  for (const auto& [name, entry] : entries_) {
    const Record& older = entry.record;
    if (name == call.name || !older.renamed_to.empty() || !entry.times ||
        !may_be_renamed(older, record)) {
      continue;
    }
    // Each instance with a store of its own may have a schedule of its own.
    if (older.declarer.node != call.by.node && is_store(older.declarer.node)) continue;
    const bool is_kept = std::ranges::binary_search(call.keep, name_hash(name));
    // Several schedules with one job differ by their names or times, and none replaces another.
    if (!is_function && (is_kept || !names.empty())) return {};
    if (!is_kept &&
        (has_same_times(older.definition, record.definition) || repeats(*entry.times, call.time))) {
      names.push_back(name);
    }
  }
  return names;
}

// A renamed schedule goes on where its earlier name has stopped. A function may be a new one.
void Scheduler::continue_from(Record& record, const Entry& earlier, bool is_new) const {
  if (!has_same_times(earlier.record.definition, record.definition)) return;
  if (record.renamed_to == earlier.name()) {
    record.since = std::max(record.since, earlier.floor());
  } else if (is_new && record.program.handler == 0 && !earlier.record.suspended &&
             earlier.role == Role::kHome && earlier.informed && !earlier.firing) {
    record.since = earlier.floor();
  }
}

Result<ScheduleAnswer> Scheduler::set(Turn& turn, const call::ChangeSchedule& call, bool room) {
  const auto times = Times::make(call.name, call.definition, port_.find_zone);
  if (!times) return fail(times.error());
  auto definition = call.definition;
  definition.tz = times->zone();
  const auto at = entries_.find(call.name);
  const bool known = at != entries_.end();
  const bool changes = !known || at->second.record.as_declared() != definition;
  if (changes && !room) return fail(no_room());
  if (auto good = check_set(call, known ? &at->second.record : nullptr, *times, definition); !good)
    return fail(good.error());
  auto warning = known ? warning_for(at->second.record, call, changes) : "";
  if (!known || !stays_removed(at->second.record, call.by, changes)) {
    Record record = known ? at->second.record : Record{};
    const bool is_new = !known || record.ended;
    if (is_new) record = begin_anew({.reached = record.reached}, call.time);
    // A needless write could undo a change that is on its way here. So if several nodes declare the
    // same definition, the first stays on record while it runs.
    const Declarer& first = record.declarer;
    const bool stays =
        is_same(first, call.by) ||
        (first.kind != DeclaredBy::kPerson && call.by.kind != DeclaredBy::kPerson &&
         first.node != call.by.node && declared_.at(first.node, name_hash(call.name)));
    const bool is_vague = first.source == kSomeSource && first.node == call.by.node;
    if (call.by.kind != DeclaredBy::kProgram) {
      record.program = {};
    } else if (room && (call.program.handler != 0 || record.program.handler == 0) &&
               (record.program.names.empty() || !stays || is_same(first, call.by))) {
      record.program =
          call.program;  // A handler stays on record if another program sets the times.
    }
    if (record.as_declared() != definition || !stays || is_vague) {
      record.declarer = call.by;
      set_origin(record, call);
    } else if (record.credential.empty() || is_same(first, call.by)) {
      set_origin(record, call);
    }
    redefine(record, definition, *times, call.time);
    const auto earlier = is_new || !record.renamed_to.empty() ? earlier_names(call, record)
                                                              : std::vector<std::string>{};
    for (const auto& name : earlier) continue_from(record, entries_.at(name), is_new);
    record.renamed_to.clear();
    if (auto kept = put(turn, call.name, record, call.change); !kept) return fail(kept.error());
    for (const auto& name : earlier) {
      Record older = entries_.at(name).record;
      older.renamed_to = call.name;
      if (auto kept = put(turn, name, older, call.change); !kept) return fail(kept.error());
    }
  }
  const auto now = entries_.find(call.name);
  if (now == entries_.end()) return fail(not_found(call.name));  // A repeat after the removal.
  now->second.declared_at = turn.mono;
  ScheduleAnswer answer{.rows = {row_of(turn, now->second)}, .warning = warning};
  if (!warning.empty()) answer.rows.front().info.remark = fit_text(warning, limits::kErrorBytes);
  return answer;
}

Result<ScheduleAnswer> Scheduler::amend(Turn& turn, const call::ChangeSchedule& call) {
  const auto at = entries_.find(call.name);
  if (at == entries_.end() || (at->second.record.ended && call.how != How::kResume))
    return fail(not_found(call.name));
  Record record =
      at->second.record.ended ? begin_anew(at->second.record, call.time) : at->second.record;
  // A tenant that restarts a schedule causes its further jobs.
  if (!call.tenant.empty() && (at->second.record.ended || record.suspended))
    set_origin(record, call);
  set_suspended(record, call.how == How::kSuspend, call.time);
  if (call.how == How::kResume && !std::exchange(record.renamed_to, {}).empty())
    go_on_from(record, call.time);
  return put(turn, call.name, record, call.change).and_then([&] {
    return view(turn, {call.name});
  });
}

Result<ScheduleAnswer> Scheduler::remove(Turn& turn, const call::ChangeSchedule& call) {
  const auto at = entries_.find(call.name);
  if (at == entries_.end() || at->second.record.ended) {
    if (call.repeat) return ScheduleAnswer{};
    return fail(not_found(call.name));
  }
  // Removing and resuming is the remedy for a schedule that waits for its home or for the clock.
  const Entry& entry = at->second;
  const bool is_stuck = who_fires(entry.record).is_zero() || entry.floor() > turn.wall + kFarAhead;
  const NodeId worker = declared_.by_whom(
      name_hash(call.name), call.by.kind == DeclaredBy::kProgram ? call.by.node : NodeId{});
  if (!worker.is_zero() && !is_stuck && is_of_task(entry.record)) {
    const auto name = port_.name_of(worker);
    return fail(Code::kInUse,
                "cannot remove schedule " + call.name + ", because the running worker " +
                    (name.empty() ? worker.hex() : name) +
                    " defines it for a task; to stop its runs, use `headrace schedule suspend " +
                    call.name + "`, and to remove it, delete schedule= from the task");
  }
  return end(turn, call.name, call).map([] { return ScheduleAnswer{}; });
}

Result<void> Scheduler::end(Turn& turn, const std::string& name, const call::ChangeSchedule& call) {
  constexpr std::size_t kEndedBytes = limits::kSettingsBytes / 16;
  Record record = begin_anew(entries_.at(name).record, call.time);
  record.reached = std::max(record.reached, entries_.at(name).mark->through);
  if (call.how == How::kPrune) record.declarer = call.by;
  record.ended = {call.by, call.time, call.how == How::kPrune};
  auto ended = put(turn, name, record, call.change);
  if (!ended) ended = put(turn, name, {}, call.change);  // No room to remember the removal.
  while (ended_.size() > limits::kEndedSchedules || ended_bytes_ > kEndedBytes) {
    const auto oldest = ended_.begin()->second;
    if (!put(turn, oldest, {}, random_id<wire::ChangeId>(random_))) break;
  }
  return ended;
}

// Only the recorded declarer prunes a schedule, and not while another instance still declares it.
bool Scheduler::is_pruned(const Entry& entry, const call::ChangeSchedule& call) const {
  const Declarer& declarer = entry.record.declarer;
  const auto name = name_hash(entry.name());
  return !entry.record.ended && call.by.kind != DeclaredBy::kPerson &&
         !std::ranges::binary_search(call.keep, name) && is_same(declarer, call.by) &&
         (declarer.node == call.by.node || !declared_.at(declarer.node, name));
}

bool Scheduler::would_prune(const call::ChangeSchedule& call) const {
  return std::ranges::any_of(entries_,
                             [&](const auto& one) { return is_pruned(one.second, call); });
}

Result<ScheduleAnswer> Scheduler::prune(Turn& turn, const call::ChangeSchedule& call) {
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries_) {
    if (is_pruned(entry, call)) names.push_back(name);
  }
  ScheduleAnswer answer;
  for (const auto& name : names) {
    if (const auto other = declared_.by_whom(name_hash(name), call.by.node); !other.is_zero()) {
      Record record = entries_.at(name).record;  // That node's Redeclarer takes over.
      record.declarer = {call.by.kind, kSomeSource, other, port_.name_of(other)};
      if (auto kept = put(turn, name, record, call.change); !kept) return fail(kept.error());
      continue;
    }
    if (auto ended = end(turn, name, call); !ended) return fail(ended.error());
    answer.ended.push_back(name);
    if (answer.warning.empty())
      answer.warning =
          describe(call.by) + " no longer defines these schedules, so they were removed:";
    answer.warning.append(" ").append(name);
  }
  return answer;
}

void Scheduler::run(Turn& turn, const call::ChangeSchedule& call, const Answered& answered) {
  const auto at = entries_.find(call.name);
  if (at == entries_.end() || at->second.record.ended)
    return answered(fail(not_found(call.name)), {});
  Entry& entry = at->second;
  const FiringContext occasion{.name = call.name,
                               .due = call.time,
                               .id = JobId::from_raw(call.change.raw()),
                               .by_hand = true};
  if (entry.mark->last && entry.mark->last->id == occasion.id) {
    const bool event = to_spec(entry.record.definition).event.has_value();
    return answered(ScheduleAnswer{.run = {occasion.id, event}}, turn.after(Level::kDisk));
  }
  fire(turn, entry, occasion, [answered](Turn& now, const Result<Port::Run>& made) {
    answered(made.map([](const ScheduleRun& one) { return ScheduleAnswer{.run = one}; }),
             made ? now.after(Level::kDisk) : After{});
  });
}

}  // namespace headrace::schedule
