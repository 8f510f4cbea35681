// Scheduler: the calls that change schedules.
#include "core/base/random_id.h"
#include "core/schedule/scheduler.h"

namespace headrace::schedule {
namespace {

using How = call::ChangeSchedule::How;
using Suspended = ScheduleDefinition::Suspended;

// What has passed by now is not caught up.
void go_on_from(Record& record, WallTime now) {
  if (now >= kClockIsSet || record.since < kClockIsSet) record.since = now;
}

void set_suspended(Record& record, bool suspended, WallTime now) {
  if (std::exchange(record.suspended, suspended) && !suspended) go_on_from(record, now);
}

void redefine(Record& record, const ScheduleDefinition& to, WallTime now) {
  const ScheduleDefinition& was = record.definition;
  if (std::tie(was.when, was.tz, was.first, was.last) !=
      std::tie(to.when, to.tz, to.first, to.last))
    go_on_from(record, now);
  if (to.suspended != Suspended::kAsItIs || was.suspended == Suspended::kYes)
    set_suspended(record, to.suspended == Suspended::kYes, now);
  record.definition = to;
}

}  // namespace

void Scheduler::change(Turn& turn, const call::ChangeSchedule& call, const Answered& answered) {
  if (call.how == How::kRun) return run(turn, call, answered);
  auto answer = call.how == How::kSet      ? set(turn, call)
                : call.how == How::kRemove ? remove(turn, call)
                : call.how == How::kPrune  ? prune(turn, call)
                                           : amend(turn, call);
  if (answer) answer->warning = fit_text(answer->warning, limits::kErrorBytes);
  answered(std::move(answer), settings_.stored(turn));
}

Result<void> Scheduler::put(Turn& turn, const std::string& name,
                            const std::optional<Record>& record, const wire::ChangeId& change) {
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
  return {std::move(record.definition),
          std::move(record.declarer),
          self_,
          port_.name_of(self_),
          random_.next(),
          now};
}

// A node with a store is known again by its id. One without has another at each start.
bool Scheduler::is_same(const Declarer& one, const Declarer& other) const {
  if (one.kind != other.kind) return false;
  if (one.node == other.node) return one.kind == DeclaredBy::kProgram || one.source == other.source;
  const auto keeps = [&](const NodeId& node) {
    return settings_.find(std::string(kStoreNames) + node.hex()) != nullptr &&
           !settings_.is_retired(node);
  };
  return !keeps(one.node) && one.source == other.source && one.host == other.host;
}

Result<ScheduleAnswer> Scheduler::set(Turn& turn, const call::ChangeSchedule& call) {
  const auto times = Times::make(call.name, call.definition, port_.find_zone);
  if (!times) return fail(times.error());
  auto definition = call.definition;
  definition.tz = times->zone();
  const auto at = entries_.find(call.name);
  Record record = at != entries_.end() ? at->second.record : begin_anew({}, call.time);
  const bool by_person = call.by.kind == DeclaredBy::kPerson,
             changes = record.definition != definition;
  const auto hash = name_hash(call.name);
  const auto declares = describe(call.by) + " declares schedule " + call.name;
  std::string warning;
  bool stays_removed = false;
  if (const auto ended = record.ended) {
    const auto removed =
        declares + ", which " + describe(ended->by) + " removed at " + format_rfc3339(ended->at);
    stays_removed = !by_person && !changes && !call.held && !is_same(ended->by, call.by);
    if (stays_removed) {
      warning =
          removed +
          ": it stays removed until it is changed, or `headrace schedule resume` brings it back";
    } else {
      if (!by_person) warning = removed + ": it is back";
      record = begin_anew({}, call.time);
    }
  } else if (at != entries_.end() && changes && !is_same(record.declarer, call.by)) {
    if (!by_person) {
      warning = declares + " otherwise than " + describe(record.declarer) + " did: it is changed";
    } else if (declared_.anywhere(hash, call.by.node) ||
               record.declarer.kind == DeclaredBy::kFile) {
      warning = describe(record.declarer) + " will change schedule " + call.name +
                " back when it declares it again";
    }
  }
  if (!stays_removed) {
    // Of several that declare the same, the first stays on record while it runs.
    if (changes || by_person || !declared_.at(record.declarer.node, hash) ||
        record.declarer.node == call.by.node || record.declarer.kind == DeclaredBy::kPerson)
      record.declarer = call.by;
    redefine(record, definition, call.time);
    if (auto kept = put(turn, call.name, record, call.change); !kept) return fail(kept.error());
  }
  const auto now = entries_.find(call.name);
  if (now == entries_.end()) return fail(not_found(call.name));  // a repeat, behind its removal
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
  set_suspended(record, call.how == How::kSuspend, call.time);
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
  std::optional record = at->second.record;
  record->ended = {call.by, call.time};
  const bool declared =
      record->declarer.kind != DeclaredBy::kPerson || declared_.anywhere(name_hash(call.name));
  if (call.held || !declared) record.reset();
  return put(turn, call.name, record, call.change).map([&] {
    if (record) forget_ended(turn);
    return ScheduleAnswer{};
  });
}

bool Scheduler::is_pruned(const Entry& entry, const call::ChangeSchedule& call) const {
  const auto hash = name_hash(entry.name());
  return !entry.record.ended && call.by.kind != DeclaredBy::kPerson &&
         !std::ranges::binary_search(call.keep, hash) && is_same(entry.record.declarer, call.by) &&
         !declared_.anywhere(hash, call.by.node);
}

bool Scheduler::would_prune(const call::ChangeSchedule& call) const {
  return std::ranges::any_of(entries_,
                             [&](const auto& one) { return is_pruned(one.second, call); });
}

Result<ScheduleAnswer> Scheduler::prune(Turn& turn, const call::ChangeSchedule& call) {
  ScheduleAnswer answer;
  for (const auto& [name, entry] : entries_) {
    if (is_pruned(entry, call)) answer.ended.push_back(name);
  }
  for (const auto& name : answer.ended) {
    Record record = entries_.at(name).record;
    record.ended = {call.by, call.time};
    if (auto kept = put(turn, name, record, call.change); !kept) return fail(kept.error());
    if (answer.warning.empty())
      answer.warning = describe(call.by) + " declares these schedules no more, and they are ended:";
    answer.warning.append(" ").append(name);
  }
  forget_ended(turn);
  return answer;
}

void Scheduler::forget_ended(Turn& turn) {
  std::vector<std::pair<WallTime, std::string>> ended;
  for (const auto& [name, entry] : entries_) {
    if (entry.record.ended) ended.emplace_back(entry.record.ended->at, name);
  }
  std::ranges::sort(ended);
  for (std::size_t i = 0; i + limits::kEndedSchedules < ended.size(); ++i)
    static_cast<void>(put(turn, ended[i].second, {}, random_id<wire::ChangeId>(random_)));
}

void Scheduler::run(Turn& turn, const call::ChangeSchedule& call, const Answered& answered) {
  const auto at = entries_.find(call.name);
  if (at == entries_.end() || at->second.record.ended)
    return answered(fail(not_found(call.name)), {});
  Entry& entry = at->second;
  const Occasion occasion{.name = call.name,
                          .due = call.time,
                          .id = JobId::from_raw(call.change.raw()),
                          .by_hand = true};
  if (entry.mark->last && entry.mark->last->id == occasion.id) {
    const bool event = to_spec(entry.record.definition).event.has_value();
    return answered(ScheduleAnswer{.run = {occasion.id, event}}, turn.after(Level::kDisk));
  }
  fire(turn, entry, occasion, [answered](Turn& now, const Result<ScheduleRun>& made) {
    answered(made.map([](const ScheduleRun& one) { return ScheduleAnswer{.run = one}; }),
             made ? now.after(Level::kDisk) : After{});
  });
}

}  // namespace headrace::schedule
