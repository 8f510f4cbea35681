// Watched runs: those that need permission to begin, have a time limit, have notes for their owner,
// wait for another job, or have lost contact with their owner.
//
// A run under an order or a limit is asked to stop 0.8 leases after it sent its last answered
// report. The owner counts 1.1 leases from the arrival of that report, so it never gives the slot
// to another job earlier, however the network fails. Any other run goes on until its owner ends it.
#include <algorithm>

#include "core/job/consumer/job_intake.h"

namespace headrace::job {
namespace {

constexpr Millis kNotesEvery{250};
constexpr Millis kReportAgain{500};
constexpr std::chrono::seconds kStopIsIgnoredAfter{10};

}  // namespace

JobIntake::Watch& JobIntake::watch(const Now& now, RunId run) {
  next_watch_ = now.mono;
  return watched_[run];
}

// Sends reports until the run ends. The answers say whether the job still belongs to this node.
void JobIntake::keep_reporting(RunId run) {
  const Running& running = running_.at(run);
  if (running.refused) return;
  Watch& watched = watched_[run];
  watched.reports = true;
  next_watch_ = watched.report_at = MonoTime{};
}

void JobIntake::set_awaited(RunId run, const JobId& awaited) {
  if (!running_.contains(run)) return;
  keep_reporting(run);
  const auto at = watched_.find(run);
  if (at == watched_.end()) return;
  at->second.awaited = awaited;
  at->second.stalled_since = kNever;
  if (!awaited.is_zero() && !running_.at(run).has_waited) first_waits_.push_back(run);
}

void JobIntake::note(Turn& turn, RunId run, Notes newer, std::uint64_t serial) {
  const auto at = running_.find(run);
  if (at == running_.end() || at->second.refused) return;
  const bool known = watched_.contains(run);
  const auto next = next_watch_;
  Watch& watched = watch(turn, run);
  if (watched.serial == 0) watched.notes = at->second.job->terms->notes;
  watched.serial = serial;
  // A handler that saves a checkpoint waits for the answer, so that report is sent at once.
  watched.report_at =
      std::min(watched.report_at, newer.kept ? turn.mono : watched.reported + kNotesEvery);
  watched.notes.merge(std::move(newer));
  if (known) next_watch_ = std::min(next, watched.report_at);
}

void JobIntake::confirm_start(const Now& now, RunId run) {
  const auto at = running_.find(run);
  if (at == running_.end()) return;
  Running& running = at->second;
  // fail_overdue() has spared this run only because it might not have begun.
  if (std::exchange(running.is_unconfirmed, false) && running.late && !running.refused &&
      !running.job->terms->in_order)
    watch(now, run).fail_at = now.mono;
}

void JobIntake::tell_to_stop(Turn& turn, RunId run, StopReason reason) {
  Running& running = running_.at(run);
  if (running.late) reason = StopReason::kTimeLimit;
  if (reason <= running.reason && !running.refused) return;
  running.stopping = true;
  running.reason = std::max(running.reason, reason);
  if (const auto at = watched_.find(run); at != watched_.end() && at->second.asking)
    return not_started(turn, {run});
  if (reason == StopReason::kStopped && !running.refused) {
    running.stopped_at = turn.mono;
    watch(turn, run).warn_at = turn.mono + kStopIsIgnoredAfter;
  }
  consumers_.at(running.consumer).withdraws = true;
  turn.act(StopJob{run, running.refused, running.reason, running.kill_at});
}

// Abandons the run. Its outcome will not be reported.
void JobIntake::refuse(Turn& turn, RunId run) {
  Running& running = running_.at(run);
  if (!std::exchange(running.refused, true)) running.refused_at = turn.mono;
  tell_to_stop(turn, run);
  watched_.erase(run);
}

void JobIntake::on_order(Turn& turn, const NodeId& from, Incarnation life, const Order& order) {
  hear(from, life);
  const Meant meant = [&](const HeldJob& job) {
    return job.token == order.token && job.from.node == from;
  };
  const auto runs = runs_that([&](const Running& running) { return meant(*running.job); });
  if (!runs.empty()) return obey(turn, runs.front(), order);
  if (owners_.is_pending(order.token)) {
    if (order.doubts) owners_.repeat_if_small(turn, order.token);
    return;
  }
  if (order.say == Order::Say::kGoOn && !order.doubts) return;
  for (auto& [number, consumer] : consumers_) return_waiting(turn, consumer, meant);
  if (order.doubts) hand_back(turn, from, {{{order.number, order.token}}});
}

void JobIntake::obey(Turn& turn, RunId run, const Order& order) {
  Running& running = running_.at(run);
  if (order.kill_in) order_kill(turn, run, bounded_millis(*order.kill_in));
  if (running.refused) return;
  if (order.say == Order::Say::kOver) {
    consumers_.at(running.consumer).window.on_over(running.job->from, running.job->item);
    return refuse(turn, run);
  }
  if (order.doubts && !running.job->terms->asks()) keep_reporting(run);
  if (!order.behind.is_zero()) turn.act(WaitRefused{run, order.behind});
  if (order.say == Order::Say::kStop) tell_to_stop(turn, run, StopReason::kStopped);
  const auto at = watched_.find(run);
  if (at == watched_.end() || order.sent == 0) return;
  Watch& watched = at->second;
  running.answered =
      std::clamp(MonoTime{Nanos{order.sent - 1}} - suspended_, running.answered, turn.mono);
  if (order.serial > watched.noted) turn.act(JobNoted{run, watched.noted = order.serial});
  watched.stalled_since = order.stalled ? std::min(watched.stalled_since, turn.mono) : kNever;
  if (order.stalled) check_stall(turn, *running.job);
  if (!watched.asking || running.answered + running.job->trusted_for() <= turn.mono) return;
  if (watched.begin_at != kNever) return;
  if (order.wait == 0) return begin_asked(turn, run);
  if (order.wait > static_cast<std::uint64_t>(Micros{kLongestStartWait}.count()))
    return tell_to_stop(turn, run);
  watched.begin_at = turn.mono + Micros{order.wait};
  next_watch_ = std::min(next_watch_, watched.begin_at);
}

void JobIntake::begin_asked(Turn& turn, RunId run) {
  Running& running = running_.at(run);
  if (overrun_ || running.recalled || running.job->expired(turn.mono))
    return tell_to_stop(turn, run);
  Watch& watched = watched_.at(run);
  watched.asking = false;
  watched.begin_at = kNever;
  const Consumer& consumer = consumers_.at(running.consumer);
  begin(turn, run, running, consumer.running <= consumer.config.parallel);
}

JobEnd JobIntake::too_late(const HeldJob& job) {
  return {JobEnd::Kind::kFail, {}, time_limit_error(job.terms->time_limit), {}};
}

// The handler's thread cannot be killed, so it keeps its slot, and the job goes on without it.
void JobIntake::fail_overdue(Turn& turn, RunId run) {
  Running& running = running_.at(run);
  const Terms& terms = *running.job->terms;
  // A coroutine first gets time to clean up, which supervise() ends.
  const bool cleans_up = supervision_ && supervision_->cancellable.contains(running.job->topic);
  const bool may_wait = terms.in_order || cleans_up || running.is_unconfirmed;
  if (!std::exchange(running.late, true) && may_wait) {
    // On a supervised node, the run keeps its place until it returns or its process is killed.
    const bool keeps_place = supervision_ || consumers_.at(running.consumer).config.is_remote;
    watch(turn, run).fail_at = keeps_place ? kNever : turn.mono + terms.grace();
    if (overrun_) keep_reporting(run);
    return tell_to_stop(turn, run);
  }
  running.overdue = true;
  complete(turn, run, running, too_late(*running.job), terms.time_limit);
  refuse(turn, run);
}

void JobIntake::report(Turn& turn, const Running& running, Watch& watched) const {
  const HeldJob& job = *running.job;
  const bool news = watched.serial > watched.noted;
  const bool regular = job.terms->asks() || watched.reports;
  watched.report_at =
      regular ? turn.mono + std::max<Millis>(timers::report_interval(job.terms->lease), Millis{1})
              : kNever;
  if (!news && !regular) return;
  if (news || watched.asking || !watched.awaited.is_zero())
    watched.report_at = std::min(watched.report_at, turn.mono + kReportAgain);
  watched.reported = turn.mono;
  Report report{job.number, job.token,
                static_cast<std::uint64_t>((turn.mono + suspended_).time_since_epoch().count()) + 1,
                watched.serial};
  if (news) report.notes = watched.notes;
  report.awaited = watched.awaited;
  report.asks_start = watched.asking && watched.begin_at == kNever;
  report.will_be_killed = overrun_.has_value();
  report.is_fenced = job.terms->fenced;
  if (overrun_ && running.late)
    report.exceeded_limit = static_cast<std::uint64_t>(job.terms->time_limit.count());
  turn.send(job.from.node, wire::Lane::kControl, to_message(std::move(report)));
}

void JobIntake::warn_of_ignored_stop(Turn& turn, const Running& running) const {
  const auto id = running.job->id.hex();
  turn.note(LogCode::warning("job.stop_ignored"),
            "job " + id + " at " + running.job->topic + " was stopped or reached its deadline " +
                format_duration(kStopIsIgnoredAfter) +
                " ago, but its handler still holds a slot; " +
                (can_kill(consumers_.at(running.consumer).config)
                     ? "to kill the handler, run: headrace job stop " + id + " --kill-after 0"
                     : "if the handler hangs, restart its worker"));
}

void JobIntake::check_watched(Turn& turn) {
  if (turn.mono < next_watch_) return;
  next_watch_ = kNever;
  for (auto at = watched_.begin(); at != watched_.end();) {
    const RunId run = at->first;
    Watch& watched = at++->second;
    const Running& running = running_.at(run);
    if (watched.fail_at <= turn.mono) {
      fail_overdue(turn, run);
      continue;
    }
    if (watched.deadline <= turn.mono) {  // Only a run that has begun has one, so `watched` stays.
      watched.deadline = kNever;
      tell_to_stop(turn, run, StopReason::kStopped);
    }
    if (watched.warn_at <= turn.mono) {
      watched.warn_at = kNever;
      if (running.ignores_stop()) warn_of_ignored_stop(turn, running);
    }
    next_watch_ = std::min({next_watch_, watched.deadline, watched.warn_at});
    if (watched.report_at <= turn.mono) report(turn, running, watched);
    auto stop_at = running.stopping ? kNever : watched.stop_at;
    const Terms& terms = *running.job->terms;
    if (running.reason < StopReason::kLost && (watched.asking || (terms.fenced && terms.in_order)))
      stop_at = std::min(stop_at, running.answered + running.job->trusted_for());
    next_watch_ = std::min(
        {next_watch_, watched.report_at, watched.fail_at, stop_at > turn.mono ? stop_at : kNever});
    if (stop_at <= turn.mono) {
      const bool soft_limit = stop_at == watched.stop_at;
      tell_to_stop(turn, run, soft_limit ? StopReason::kSoftTimeLimit : StopReason::kLost);
    } else if (watched.begin_at <= turn.mono) {
      begin_asked(turn, run);
    } else {
      next_watch_ = std::min(next_watch_, watched.begin_at);
    }
  }
}

}  // namespace headrace::job
