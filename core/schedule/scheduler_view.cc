// Scheduler: the reports about schedules.
#include "core/base/utf8.h"
#include "core/schedule/scheduler.h"
#include "headrace/limits/messages.h"

namespace headrace::schedule {
namespace {

constexpr std::size_t kPreview = 12;
constexpr std::size_t kRowBytes = 600;  // The approximate size without the job or event.

}  // namespace

std::string Scheduler::describe(const Declarer& of) {
  if (of.kind == DeclaredBy::kPerson) return of.source;
  return std::string(to_string(of.kind)) + " " + of.source + " of node " + of.node_name;
}

Error Scheduler::not_found(const std::string& name) const {
  const auto at = entries_.find(name);
  const auto ended = at == entries_.end() ? std::nullopt : at->second.record.ended;
  if (!ended) return {Code::kNotFound, "there is no schedule " + shown(name)};
  return {Code::kNotFound, "schedule " + name + " was removed by " + describe(ended->by) + " at " +
                               format_rfc3339(ended->at) + "; `resume` brings it back"};
}

std::string Scheduler::rename_remark(const Record& record) {
  return "its program now defines schedule " + record.renamed_to +
         " instead; remove the old schedule, or resume it to fire both";
}

// Empty unless a missed time waits for a store that is offline.
std::string Scheduler::gap_remark(const Entry& entry) const {
  if (entry.mark->gaps.empty()) return {};
  const auto& gap = entry.mark->gaps.oldest();
  const auto due = entry.times->next(gap.after);
  const NodeId store = unheard_store(gap.through);
  if (!due || *due > gap.through || store.is_zero() || exchange_.is_there(store)) return {};
  auto name = port_.name_of(store);
  if (name.empty()) name = store.hex();
  return "its time " + format_rfc3339(*due) + " is not caught up until store " + name +
         " is heard, which may have fired that time; start that store, or run `headrace host "
         "forget " +
         name + "` if it will not return";
}

ScheduleRow Scheduler::row_of(const Now& now, const Entry& entry) const {
  const Record& record = entry.record;
  const Mark& mark = *entry.mark;
  ScheduleInfo info{.name = mark.name,
                    .declarer = record.declarer,
                    .orphan = is_orphan(now, entry),
                    .home = port_.successor(record.home),
                    .fires_at = who_fires(record),
                    .last = mark.last,
                    .outcome = mark.outcome,
                    .counts = mark.counts};
  info.home_name = port_.name_of(info.home);
  if (info.home_name.empty())
    info.home_name = info.home == record.home ? record.home_name : info.home.hex();
  info.fires_at_name = port_.name_of(info.fires_at);
  auto time = entry.times && !record.ended && !is_renamed(entry)
                  ? entry.times->next(std::max(entry.floor(), now.wall - record.definition.jitter))
                  : std::nullopt;
  for (; time && info.next.size() < kPreview; time = entry.times->next(*time))
    info.next.push_back(*time);

  const auto is = [&](ScheduleState state, const std::string& remark) {
    info.state = state;
    info.remark = fit_text(remark, limits::kErrorBytes);
    return ScheduleRow{std::move(info), record.definition};
  };
  if (record.ended) return is(ScheduleState::kRemoved, {});
  if (!entry.times) return is(ScheduleState::kWaiting, entry.times.error().message);
  if (record.suspended) return is(ScheduleState::kSuspended, {});
  if (is_renamed(entry)) return is(ScheduleState::kFinished, rename_remark(record));
  if (const auto remark = gap_remark(entry); !remark.empty() && !info.fires_at.is_zero())
    return is(info.next.empty() ? ScheduleState::kWaiting : ScheduleState::kActive, remark);
  if (!entry.times->next(entry.floor()) && mark.gaps.empty())
    return is(ScheduleState::kFinished,
              mark.through > record.since
                  ? ""
                  : "it has not been due since it was defined or resumed, and has no future run");
  if (info.fires_at.is_zero())
    return is(
        ScheduleState::kWaiting,
        "its home node " + info.home_name +
            (record.failover_withheld || port_.is_set(info.home)
                 ? " is a replica set without a primary; `headrace replicas list` shows its hosts"
             : record.definition.failover
                 ? " is offline; another store takes over in a few seconds"
                 : " is offline; if that node will not return, remove the schedule and then resume "
                   "it"));
  if (entry.role != Role::kNone && conditions_.view && !conditions_.open)
    return is(ScheduleState::kWaiting,
              "node " + info.fires_at_name +
                  " accepts no new work: its disk is full, or it is closing, in a start-up hold, "
                  "or superseded by a restored copy");
  if (const auto job = to_spec(record.definition).job;
      job && !job->queue.empty() && !port_.has_queue(job->queue))
    return is(ScheduleState::kActive,
              "there is no queue " + job->queue + ": no run starts until you create that queue");
  if (!mark.refusal.empty() &&
      entry.times->next(entry.floor()).value_or(WallTime::max()) <= now.wall)
    return is(ScheduleState::kWaiting, "its next run is refused: " + mark.refusal);
  if (!mark.refusal.empty())
    return is(ScheduleState::kActive, "its last run was lost: " + mark.refusal);
  return is(ScheduleState::kActive, entry.floor() > now.wall + kFarAhead
                                        ? clock_remark(entry, now.wall)
                                        : entry.times->warning());
}

Result<ScheduleAnswer> Scheduler::view(const Now& now, const call::ViewSchedules& call,
                                       const NodeId& caller) const {
  ScheduleAnswer answer;
  if (!call.page) {
    const auto at = entries_.find(call.name);
    if (at == entries_.end() || at->second.record.ended) return fail(not_found(call.name));
    answer.rows.push_back(row_of(now, at->second));
    return answer;
  }
  auto at = entries_.upper_bound(call.name);
  for (std::size_t bytes = 0; at != entries_.end() && bytes < limits::kBatchBytes; ++at) {
    const Entry& entry = at->second;
    if (entry.record.ended) continue;
    if (call.outdated && !declared_.is_outdated(caller, name_hash(entry.name()), entry.definition,
                                                entry.record.declarer))
      continue;
    ScheduleRow& row = answer.rows.emplace_back(row_of(now, entry));
    if (call.outdated) row.definition = entry.record.as_declared();  // The caller compares it.
    bytes += kRowBytes + row.definition.item.size();
  }
  answer.more = at != entries_.end();
  return answer;
}

std::vector<std::pair<std::string, WallTime>> Scheduler::find_late(WallTime now) const {
  constexpr Millis kRetryWithin{2'000};
  std::vector<std::pair<std::string, WallTime>> late;
  for (const auto& [name, entry] : entries_) {
    if (entry.role == Role::kNone || !entry.times || entry.record.suspended || entry.record.ended ||
        is_renamed(entry))
      continue;
    const WallTime reached = entry.floor();
    if (reached <= now && entry.wakes > now + kRetryWithin) continue;
    const auto next = entry.times->next(std::min(reached, now));
    if (next == entry.refused_time) continue;  // The schedule's state reports that cause.
    if (next && *next <= (reached > now ? reached : now - entry.record.definition.jitter))
      late.emplace_back(name, reached);
  }
  return late;
}

void Scheduler::for_each_skipping(const std::function<void(const std::string&, const Skips&,
                                                           const ScheduleDefinition&)>& use) const {
  for (const auto& [name, entry] : entries_) {
    if (entry.record.definition.overlap == Overlap::kCancel && !entry.mark->last_is_open())
      continue;
    if (entry.skips.times > 0 && is_armed(entry) && !entry.record.ended)
      use(name, entry.skips, entry.record.definition);
  }
}

void Scheduler::metrics(MetricList& out) const {
  out.gauge("headrace_schedules", entries_.size() - ended_.size(),
            "Schedules in the cluster that this node knows.");
  out.counter("headrace_schedule_runs_fired_total", totals_.fired,
              "Runs of schedules that this node fired.");
  out.counter("headrace_schedule_runs_skipped_total", totals_.skipped,
              "Runs that were skipped because the previous run had not finished.");
  out.counter("headrace_schedule_runs_missed_total", totals_.missed,
              "Runs whose time had passed and that were not caught up.");
  out.counter("headrace_schedule_runs_refused_total", totals_.refused,
              "Runs that were lost because their job or event was refused.");
}

}  // namespace headrace::schedule
