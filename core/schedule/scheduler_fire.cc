// Scheduler: fires the times that are due.
#include "core/schedule/scheduler.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/schedules.h"

namespace headrace::schedule {
namespace {

constexpr Millis kLookAgain{100};
constexpr Millis kTryAgain{1'000};
constexpr std::uint64_t kTimesAStep = 16;  // Checking this many costs about one firing.

// Whether the error is transient. The firing is then tried again, if it is still due.
bool may_pass(const Error& error) {
  return error.code == Code::kClosed || error.code == Code::kStore;
}

}  // namespace

bool Scheduler::is_armed(const Entry& entry) {
  return entry.role != Role::kNone && entry.informed && !entry.unconfirmed && entry.times &&
         !entry.record.suspended;
}

void Scheduler::arm(Entry& entry, WallTime not_before) {
  if (const auto was = std::exchange(entry.wakes, {})) timers_.erase({*was, entry.name()});
  if (!is_armed(entry) || entry.firing) return;
  WallTime wakes{};  // at once
  awaits_stores_ |= !entry.mark->gaps.empty();
  if (!may_fill_gap(entry) && (!looked_at_ || !is_stranded(entry, *looked_at_))) {
    const auto due = entry.times->next(entry.floor());
    if (!due) return;
    wakes = *due + entry.times->jitter_of(firing_id(entry.name(), *due));
  }
  if (entry.floor() < kClockIsSet) wakes = std::min(wakes, kClockIsSet);
  wakes = std::max(wakes, not_before);
  timers_.emplace(entry.wakes.emplace(wakes), entry.name());
}

// Returns the cost of the step, measured in firings.
std::uint64_t Scheduler::step(Turn& turn, Entry& entry) {
  HEADRACE_CHECK(is_armed(entry) && !entry.firing);
  Mark& mark = *entry.mark;
  const auto due = entry.times->next(entry.floor()).value_or(WallTime::max());
  const bool starting = turn.mono - opened_ < kDeclaredWithin;
  if (starting && entry.record.declarer.kind != DeclaredBy::kPerson &&
      !declared_.anywhere(name_hash(mark.name))) {
    arm(entry, turn.wall + kLookAgain);  // Its declarer may be about to change or remove it.
    return 1;
  }
  if (is_renamed(entry)) {
    if (!std::exchange(entry.told_orphan, true)) {
      turn.note(LogCode::info("schedule.renamed"),
                "schedule " + mark.name + " does not fire: " + rename_remark(entry.record));
    }
    arm(entry, turn.wall + kTryAgain);  // The program may still declare the old name.
    return 1;
  }
  if (may_fill_gap(entry)) return fill_gap(turn, entry);
  const bool was_set = entry.floor() < kClockIsSet && turn.wall >= kClockIsSet;
  if (!was_set && due > turn.wall) {  // is_stranded() was true when the timer was set.
    is_stranded(entry, turn.wall) ? restart(turn, entry) : arm(entry);
    return 1;
  }
  if (!was_set && leave_gap(entry, due)) return 1;
  const auto reached = entry.record.reached;
  const bool is_missed =
      !was_set && due > entry.catches_up && entry.times->is_missed(due, turn.wall);
  Times::Pause pause;
  if (was_set) {
    pause.passed = turn.wall;
  } else if (is_missed && due <= reached && reached - turn.wall <= kFarAhead) {
    pause.passed = reached;  // The clock was behind and is right again. These times have fired.
  } else if (is_missed) {
    pause = entry.times->sort_out(due, turn.wall);
    if (entry.record.definition.catch_up == CatchUp::kAll) entry.catches_up = pause.through;
  }
  if (was_set || pause.passed >= due) {
    pass_over(entry, due, pause);
  } else {
    begin_firing(turn, entry, due, due <= std::max(pause.through, entry.catches_up));
  }
  return 1 + pause.cost / kTimesAStep;
}

// Puts off the times of this node's absence, if a store that may have fired them is not heard.
bool Scheduler::leave_gap(Entry& entry, WallTime due) {
  if (due > back_at_ || entry.defined_here || !entry.record.definition.failover) return false;
  const auto fires_at = due + entry.times->jitter_of(firing_id(entry.name(), due));
  if (fires_at > back_at_ || unheard_store(back_at_).is_zero()) return false;
  // No store is awaited for times that would not be caught up anyway.
  if (entry.record.definition.catch_up == CatchUp::kNone &&
      entry.times->is_missed(due, looked_at_.value_or(back_at_))) {
    return false;
  }
  Mark& mark = *entry.mark;
  mark.gaps.add({entry.floor(), back_at_});
  mark.through = back_at_;
  marks_.changed(mark, true);
  arm(entry);
  return true;
}

std::uint64_t Scheduler::fill_gap(Turn& turn, Entry& entry) {
  const Gaps::Gap gap = entry.mark->gaps.oldest();
  const auto due = entry.times->next(gap.after).value_or(WallTime::max());
  Times::Pause pause;
  if (due > gap.through) {
    pause.passed = gap.through;
  } else if (due > entry.filled_through && entry.times->is_missed(due, turn.wall)) {
    pause = entry.times->sort_out_range(due, std::min(gap.through, turn.wall));
    if (entry.record.definition.catch_up == CatchUp::kAll) entry.filled_through = pause.through;
  }
  if (due > gap.through || pause.passed >= due) {
    pass_over(entry, due, pause);
  } else {
    begin_firing(turn, entry, due, true);
  }
  return 1 + pause.cost / kTimesAStep;
}

void Scheduler::pass_over(Entry& entry, WallTime due, const Times::Pause& pause) {
  Mark& mark = *entry.mark;
  mark.advance(pause.passed);
  const bool was_refused = due == entry.refused_time;
  (was_refused ? mark.counts.refused : mark.counts.missed) += pause.missed;
  (was_refused ? totals_.refused : totals_.missed) += pause.missed;
  marks_.changed(mark, true);
  arm(entry);
}

void Scheduler::begin_firing(Turn& turn, Entry& entry, WallTime due, bool caught_up) {
  entry.firing = true;
  arm(entry);
  warn(turn, entry);
  fire(turn, entry,
       {.name = entry.name(),
        .due = due,
        .id = firing_id(entry.name(), due),
        .caught_up = caught_up,
        .may_repeat = due <= entry.record.reached || due == entry.record.definition.first,
        .expires = expiry_of(turn, entry, due)},
       {});
}

// While a schedule's program is down, another node goes on firing. If that program is also the only
// consumer, the job would wait for its return, which is the catch-up that `none` rules out.
std::optional<WallTime> Scheduler::expiry_of(const Now& now, const Entry& entry,
                                             WallTime due) const {
  const ScheduleDefinition& definition = entry.record.definition;
  if (definition.catch_up != CatchUp::kNone) return {};
  if (entry.role != Role::kStandIn && !is_undeclared(now, entry)) return {};
  const auto job = to_spec(definition).job;
  if (!job || port_.has_consumer(job->topic)) return {};
  return entry.times->missed_after(due);
}

void Scheduler::warn(Turn& turn, Entry& entry) {
  const bool orphan = is_orphan(turn, entry);
  if (std::exchange(entry.told_orphan, orphan) || !orphan) return;
  turn.note(
      LogCode::warning("schedule.orphaned"),
      "schedule " + entry.name() +
          " is orphaned but keeps firing: " + describe(entry.record.declarer) +
          " defined it, but no running node does; if that source will not define it again, run " +
          "`headrace schedule remove " + entry.name() + "`");
}

// The job may have to be looked up first, and anything may happen meanwhile.
void Scheduler::fire(Turn& turn, Entry& entry, const FiringContext& occasion, Port::Done done) {
  const auto born = entry.record.born;
  const auto beside = [this, occasion, born, doubts = doubts_](Turn& now) -> Result<WriteBatch> {
    Entry* still = find(occasion.name, born);
    if (!occasion.by_hand) {
      const bool stood_still =
          doubts != doubts_ || now.wall > looked_at_.value_or(now.wall) + kStoodStill;
      if (still == nullptr || !is_armed(*still) || !still->is_open(occasion.due) || stood_still)
        return fail(Code::kClosed, "it is overtaken");
      still->mark->advance(occasion.due);
    }
    now.batch(Level::kDisk);
    has_fired_ = true;
    return still != nullptr ? Marks::row_of(*still->mark) : WriteBatch{};
  };
  Port::Done finish = [this, occasion, born, done = std::move(done)](Turn& now,
                                                                     const Result<Port::Run>& run) {
    if (Entry* still = find(occasion.name, born)) fired(now, *still, occasion, run);
    if (done) done(now, run);
  };
  auto made = make(entry.record.definition, occasion);
  if (!made) return finish(turn, fail(made.error()));
  made->credential = entry.record.credential;
  made->tenant = entry.record.tenant;
  port_.make(turn, std::move(*made), occasion.caught_up || occasion.by_hand || occasion.may_repeat,
             beside, std::move(finish));
}

void Scheduler::fired(Turn& turn, Entry& entry, const FiringContext& occasion,
                      const Result<Port::Run>& run) {
  Mark& mark = *entry.mark;
  if (!occasion.by_hand) entry.firing = false;
  if (!run && occasion.by_hand) return;  // The caller gets the error.
  if (!run && (may_pass(run.error()) || !conditions_.open))
    return arm(entry, run.error().code == Code::kClosed ? WallTime{} : turn.wall + kTryAgain);
  const auto refusal = run ? std::string() : fit_text(run.error().message, limits::kErrorBytes / 2);
  const auto earlier = std::exchange(mark.refusal, refusal);
  // The mark stays, so the time counts as missed once it is late, and `catch_up` decides.
  if (!run) {
    if (earlier.empty()) {
      turn.note(LogCode::warning("schedule.run_lost"),
                "schedule " + mark.name + " cannot fire: " + refusal +
                    "; the node keeps trying, and `catch_up` decides which missed times fire");
    }
    if (earlier != refusal) marks_.changed(mark, true);
    entry.refused_time = occasion.due;
    return arm(entry, turn.wall + kTryAgain);
  }
  if (run->skipped) {
    ++mark.counts.skipped;
    ++totals_.skipped;
    if (!occasion.by_hand) entry.skips = {entry.skips.times + 1, run->id};
  } else if (!mark.last || mark.last->id != run->id) {
    if (entry.record.definition.overlap == Overlap::kCancel && !run->event && mark.last &&
        mark.last_is_open()) {
      port_.stop(mark.last->id);
      entry.skips = {entry.skips.times + 1,
                     entry.skips.times > 0 ? entry.skips.job : mark.last->id};
    } else if (mark.outcome && !mark.last_is_open() && mark.outcome->state == JobState::kDropped) {
      // In a cluster queue at another owner, a skip shows only as a job that was dropped there.
      entry.skips = {entry.skips.times + 1};
    } else {
      entry.skips = {};
    }
    mark.last = {occasion.due, turn.wall, run->id, self_};
    ++mark.counts.fired;
    ++totals_.fired;
    mark.counts.caught_up += occasion.caught_up ? 1 : 0;
  }
  marks_.changed(mark, true);
  // A job that was only found may be the home node's own, which the home would then drop.
  if (!run->skipped && !run->event && !run->found && !occasion.by_hand) {
    if (entry.role == Role::kHome) {
      mark.made = std::max(mark.made, occasion.due);
    } else if (mark.stood_in.size() < limits::kStoodIn) {
      mark.stood_in.push_back(occasion.due);
      stood_in_[mark.name] = marks_.serial();
    }
  }
  arm(entry);
}

}  // namespace headrace::schedule
