#include "tools/sim/checks/schedule_ledger.h"

#include "core/schedule/firing.h"
#include "core/store/keys.h"
#include "core/store/record.h"

namespace headrace::sim {
namespace {

constexpr Millis kInTime{1'000};      // as no interval here is above ten seconds
constexpr Millis kLookedUp{2'100};    // between the look at the clock and the commit, at the most
constexpr Millis kToldWithin{3'000};  // what one knows, to those who hear it

WallTime time_behind(WallTime time, Millis every) {
  return time - time.time_since_epoch() % every + every;
}

std::optional<schedule::Mark> mark_in(BytesView key, BytesView value) {
  schedule::Mark mark;
  if (!keys::in_space(key, keys::Space::kFired)) return {};
  const auto row = record::open(value);
  return row && call::from_bytes(row->body, mark) ? std::optional(mark) : std::nullopt;
}

}  // namespace

std::string ScheduleLedger::named(const Time& time) {
  return time.plan->name + " at " + format_rfc3339(time.due);
}

std::map<std::string, schedule::Mark> ScheduleLedger::marks_at(MachineNumber at) const {
  std::map<std::string, schedule::Mark> marks;
  const auto store = machines_[at]->plan().has_store ? machines_[at]->snapshot() : nullptr;
  if (!store) return marks;
  const auto cursor = store->cursor();
  for (cursor->seek(keys::space(keys::Space::kFired)); cursor->valid(); cursor->next()) {
    const auto mark = mark_in(cursor->key(), cursor->value());
    if (!mark) break;
    marks[mark->name] = *mark;
  }
  return marks;
}

void ScheduleLedger::started(MachineNumber at) {
  Site& site = sites_[at];
  site.started = machines_[at]->now().mono;
  site.through.clear();
  for (const auto& [name, mark] : marks_at(at))
    site.through[name].emplace_back(site.started, Progress{mark.through, mark.gaps});
}

void ScheduleLedger::looks_at_clock(MachineNumber at) {
  const auto wall = sites_[at].highest = std::max(sites_[at].highest, machines_[at]->now().wall);
  if (wall <= listed_) return;
  constexpr std::chrono::seconds kAround{30};  // more than the clocks differ at first
  const auto from = std::exchange(listed_, wall + kAround);
  for (const auto& plan : plans_) {
    for (auto due = time_behind(from == WallTime{} ? wall - kAround : from, plan.every);
         due <= listed_; due += plan.every)
      times_[schedule::firing_id(plan.name, due)] = {&plan, due};
  }
}

void ScheduleLedger::submitted(MachineNumber at, const WriteBatch& batch) {
  looks_at_clock(at);
  const auto put = [&](BytesView key, BytesView value) {
    if (const auto mark = mark_in(key, value))
      sites_[at].through[mark->name].emplace_back(machines_[at]->now().mono,
                                                  Progress{mark->through, mark->gaps});
    if (!keys::in_space(key, keys::Space::kJobId)) return;
    if (const auto time = times_.find(JobId::from_raw(key.substr(1))); time != times_.end())
      made(at, time->second);
  };
  batch.each(put, [](BytesView) {});
}

bool ScheduleLedger::was_known_elsewhere(MachineNumber at, const Time& time) const {
  const auto before = machines_[at]->now().mono - kToldWithin;
  for (MachineNumber other = 0; other < sites_.size(); ++other) {
    const auto marks = sites_[other].through.find(time.plan->name);
    if (other == at || !machines_[other]->up() || marks == sites_[other].through.end()) continue;
    if (std::ranges::any_of(marks->second, [&](const auto& one) {
          return one.first < before && one.second.through >= time.due &&
                 !one.second.gaps.contains(time.due);
        }))
      return true;
  }
  return false;
}

// Whether the time has waited for a store that might have fired it.
bool ScheduleLedger::was_put_off(MachineNumber at, const Time& time) const {
  const auto marks = sites_[at].through.find(time.plan->name);
  return marks != sites_[at].through.end() &&
         std::ranges::any_of(marks->second,
                             [&](const auto& one) { return one.second.gaps.contains(time.due); });
}

// Membership needs some time to heal after a partition or a pause.
bool ScheduleLedger::excuses_duplicate(const Time& time) {
  constexpr std::chrono::seconds kHealsWithin{15};
  MonoTime first = machines_[time.plan->home]->now().mono;
  for (const auto& [at, made] : time.made) first = std::min(first, made.at);
  return ledger_.excuses(Exemption::kScheduleFailover,
                         !in_touch_ && time.plan->definition.failover &&
                             first < ledger_.disturbed_until + kHealsWithin);
}

void ScheduleLedger::made(MachineNumber at, Time& time) {
  const ScheduleDefinition& rules = time.plan->definition;
  const auto now = machines_[at]->now();
  const auto late = now.wall - time.due - rules.jitter;
  const auto broken = [&](Check check, const char* what) {
    ledger_.broken(check, named(time) + " is fired by m" + std::to_string(at) + what);
  };
  ledger_.evaluated({Check::kFiresOnce, Check::kFiresInTime});
  if (at != time.plan->home && !rules.failover)
    broken(Check::kFiresOnce, ", which is not its home");
  const auto& stored = machines_[at]->shadow().synced();
  if (machines_[at]->plan().is_set && stored.find(schedule::firing_id(time.plan->name, time.due)))
    broken(Check::kFiresOnce, " again");
  if (was_known_elsewhere(at, time) && !excuses_duplicate(time))
    broken(Check::kFiresOnce, ", though another could have told it");
  if (sites_[at].highest < time.due) broken(Check::kFiresInTime, " before its time");
  if (time.due <= time.plan->asked) broken(Check::kFiresInTime, ", and was declared later");
  const auto most =
      kInTime + kLookedUp + (rules.catch_up == CatchUp::kOne ? time.plan->every : Millis{});
  const bool put_off = rules.failover && rules.catch_up == CatchUp::kOne && was_put_off(at, time);
  if (rules.catch_up != CatchUp::kAll && late > most && !put_off)
    broken(Check::kFiresInTime, " later than it may be caught up");
  time.made[at] = {now.mono, sites_[at].highest};
  ++seen_[at != time.plan->home ? "stood in" : late > kInTime ? "caught up" : "fired in time"];
}

void ScheduleLedger::begins(const job::HeldJob& job) {
  const auto found = times_.find(job.id);
  if (found == times_.end()) return;
  const Time& time = found->second;
  const auto home = time.plan->home;
  const auto held = time.made.find(home);
  if (job.from.node != machines_[home]->id() || job.life != machines_[home]->incarnation() ||
      held == time.made.end())
    return;
  for (const auto& [other, made] : time.made) {
    // Made in the home's absence, by one that has been there since.
    if (other != home && machines_[other]->up() && sites_[other].started < made.at &&
        held->second.at < made.at && made.at < sites_[home].started && !excuses_duplicate(time))
      ledger_.broken(Check::kFiresOnce, named(time) + " begins at its home, and was fired by m" +
                                            std::to_string(other));
  }
}

// --- At the end.

std::vector<JobState> ScheduleLedger::jobs_for(const Time& time) const {
  std::vector<JobState> states;
  for (const auto& one : machines_) {
    if (const auto* row =
            one->shadow().written().find(schedule::firing_id(time.plan->name, time.due)))
      states.push_back(row->state);
  }
  return states;
}

// Of a schedule that only its home fires, and that skips nothing.
void ScheduleLedger::check_gap(const Time& missing, const Time& next) {
  const SchedulePlan& plan = *missing.plan;
  const auto last_missed = plan.definition.catch_up == CatchUp::kOne ? next.due : missing.due;
  const auto made = next.made.find(plan.home);
  if (made == next.made.end()) return;  // Another node has stood in, which kFiresOnce reports.
  if (made->second.highest - last_missed - plan.definition.jitter <= kInTime)
    ledger_.broken(Check::kFiresAll,
                   named(missing) + " has no job, and was in time or to be caught up");
}

void ScheduleLedger::finish(const SchedulePlan& plan, WallTime until) {
  const ScheduleDefinition& rules = plan.definition;
  const schedule::Mark mark = marks_at(plan.home)[plan.name];
  // A node whose clock is ahead may have left a gap that the home's clock has not passed yet.
  const WallTime through = mark.gaps.empty() ? mark.through : mark.gaps.oldest().after;
  // A clock that was set far back may not have come to the first time yet.
  if (std::max(through, plan.answered) < until - plan.every - rules.jitter)
    ledger_.broken(Check::kFiresAll, plan.name + " stands still at " + format_rfc3339(through));
  const bool skips = rules.overlap == Overlap::kSkip;
  std::uint64_t times = 0, unsure = 0, fired = 0;
  const Time* missing = nullptr;
  for (auto due = time_behind(plan.asked, plan.every); due <= through; due += plan.every) {
    const Time& time = times_.at(schedule::firing_id(plan.name, due));
    const auto jobs = jobs_for(time);
    ledger_.evaluated({Check::kFiresAll});
    const auto dropped = static_cast<std::size_t>(std::ranges::count(jobs, JobState::kDropped));
    ++(due <= plan.answered ? unsure : times);
    fired += jobs.size();
    seen_["gave way"] += dropped;
    seen_["ran at two"] += jobs.size() - dropped > 1 ? 1U : 0U;
    if (dropped > 0 && dropped == jobs.size())
      ledger_.broken(Check::kFiresAll, named(time) + ": all its jobs gave way");
    if (skips || due <= plan.answered) continue;
    if (jobs.empty() && rules.catch_up == CatchUp::kAll)
      ledger_.broken(Check::kFiresAll, named(time) + " has no job");
    if (!jobs.empty() && missing != nullptr && !rules.failover) check_gap(*missing, time);
    missing = jobs.empty() ? &time : nullptr;
  }
  const auto counted = mark.counts.fired + mark.counts.skipped + mark.counts.missed;
  seen_["skipped"] += mark.counts.skipped;
  seen_["missed"] += mark.counts.missed;
  if (!rules.failover &&
      (mark.counts.fired != fired || counted < times || counted > times + unsure)) {
    ledger_.broken(Check::kFiresAll, plan.name + " counts " + std::to_string(mark.counts.fired) +
                                         " jobs in " + std::to_string(counted) +
                                         " times, and has " + std::to_string(fired) + " in " +
                                         std::to_string(times));
  }
  for (const auto& one : machines_) {
    schedule::Mark copy = marks_at(one->plan().number)[plan.name];
    ledger_.evaluated({Check::kRecordsAgree});
    if (one->plan().has_store && (copy.merge(mark) || !copy.stood_in.empty()))
      ledger_.broken(Check::kRecordsAgree,
                     "m" + std::to_string(one->plan().number) + " is behind on " + plan.name);
  }
}

void ScheduleLedger::finish(WallTime until) {
  for (const auto& plan : plans_) finish(plan, until);
}

}  // namespace headrace::sim
