#include "tools/sim/machine/job_handlers.h"

namespace headrace::sim {

void JobHandlers::act(StartJob& action) {
  const auto consumer = action.consumer;
  if (world_.plant == Plant::kIgnoresPlaces) {
    auto job = std::make_shared<job::HeldJob>(*action.job);
    job->terms.edit().place = 0;
    action.job = std::move(job);
  }
  consumers_[consumer].handed.add(std::make_shared<StartJob>(std::move(action)));
  fill_slots(consumer);
}

// Starts the waiting jobs in order, while slots are free.
void JobHandlers::fill_slots(job::ConsumerNumber number) {
  auto& consumer = consumers_[number];
  while (consumer.running < consumer.slots) {
    const auto next = consumer.handed.take(context_.now().mono);
    if (!next) return;
    begin_run(*next);
  }
}

void JobHandlers::begin_run(const StartJob& action) {
  runs_[action.run] = {action.consumer, action.job, world_.events.now()};
  ++consumers_[action.consumer].running;
  if (world_.plant == Plant::kSpoilsPayloads) {
    auto spoilt = *action.job;
    spoilt.payload += '!';
    world_.ledger.run_started(spoilt);
  } else {
    world_.ledger.run_started(*action.job);
  }
  if (world_.plant == Plant::kRunsTwice) world_.ledger.run_started(*action.job);
  if (context_.program != nullptr) context_.program->begins(*action.job);
  const Tag tag = tag_of(action.job->params);
  context_.tell("runs job " + std::to_string(tag));
  if (tag == 0 || tag > world_.ledger.jobs().size()) return;
  world_.ledger.check_company(context_.plan.number, *action.job);
  const auto& tracked = world_.ledger.job(tag);
  if (tracked.plan.notes) {
    context_.input([run = action.run](Peer& peer, const Now& at) {
      peer.on_job_notes(at, run, {.log = {"begun"}}, 1);
    });
  }
  if (cannot_run(tracked.plan)) {
    return context_.after(Micros{world_.random.between(1, 2000)},
                          [this, run = action.run] { end_run(run); });
  }
  if (tracked.plan.poison || (world_.plant == Plant::kBlamesOthers && action.job->terms->alone)) {
    return context_.after(tracked.plan.run_time, [this, run = action.run] {
      if (runs_.contains(run)) context_.plan.crash();
    });
  }
  const bool is_long = context_.standstill.kind == Standstill::kLongJobs ||
                       context_.standstill.kind == Standstill::kDeafHandlers;
  if (is_long || (tracked.plan.hangs && tracked.runs == 1 && !world_.calm)) {
    runs_[action.run].hangs = true;
    return;
  }
  const Nanos time{world_.random.between(1, 2 * tracked.plan.run_time.count())};
  const auto work = [this, time, run = action.run] {
    context_.after(time, [this, run] { end_run(run); });
  };
  if (context_.program == nullptr) return work();
  context_.program->prepare_run(context_.plan.number, *action.job, work);
}

void JobHandlers::act(const StopJob& action) {
  const auto run = runs_.find(action.run);
  if (run == runs_.end()) return;
  run->second.stopping = true;
  if (action.over) world_.ledger.run_disowned(run->second.job->token);
  if (run->second.hangs &&
      context_.standstill.holds_up(Standstill::kDeafHandlers, world_.events.now())) {
    return;
  }
  Nanos delay = Millis{world_.random.between(1, 50)};
  // Like a shell command that ignores SIGTERM, the run uses all the time until its kill.
  if (action.reason == StopReason::kStopped && action.kill_at != kNever)
    delay = std::max(delay, action.kill_at - context_.now().mono);
  context_.after(delay, [this, n = action.run] { end_run(n); });
}

std::vector<job::RunId> JobHandlers::withdraw(job::ConsumerNumber consumer) {
  std::vector<job::RunId> runs;
  for (const auto& start : consumers_[consumer].handed.withdraw()) runs.push_back(start->run);
  return runs;
}

void JobHandlers::end_due_runs() {
  std::vector<job::RunId> due;
  for (const auto& [number, run] : runs_) {
    if (run.due) due.push_back(number);
  }
  for (const auto number : due) end_run(number);
}

void JobHandlers::end_hanging_runs() {
  std::vector<job::RunId> hanging;
  for (const auto& [number, run] : runs_) {
    if (run.hangs) hanging.push_back(number);
  }
  for (const auto number : hanging) end_run(number);
}

void JobHandlers::end_run(job::RunId number) {
  const auto at = runs_.find(number);
  if (at == runs_.end()) return;
  if (context_.paused) {
    at->second.due = true;
    return;
  }
  const auto run = std::move(at->second);
  runs_.erase(at);
  --consumers_[run.consumer].running;
  consumers_[run.consumer].handed.finish(*run.job);
  auto end = run.job->topic != "work.a" &&
                     context_.standstill.holds_up(Standstill::kHandBacks, world_.events.now())
                 ? JobEnd{JobEnd::Kind::kHandBack, {}, {}, {}}
                 : end_of(*run.job, run.stopping);
  if (context_.program != nullptr) {
    context_.program->adjust_end(*run.job, end);
    end.outputs = context_.program->outputs(*run.job, end.kind == JobEnd::Kind::kOk);
  }
  if (end.error == Ledger::kCannotRun) {
    world_.ledger.run_refused(context_.plan.number, run.consumer, *run.job);
  } else {
    world_.ledger.run_ended(run.job->token, end.kind);
  }
  const Nanos took = world_.events.now() - run.began;
  context_.input([number, end, took](Peer& peer, const Now& now) {
    peer.on_job_ended(now, number, end, took);
  });
  fill_slots(run.consumer);
}

JobEnd JobHandlers::end_of(const job::HeldJob& job, bool stopped) const {
  const auto& plan = world_.ledger.job(tag_of(job.params)).plan;
  JobEnd end;
  if (cannot_run(plan)) {
    end.kind = JobEnd::Kind::kGiveUp;
    end.error = Ledger::kCannotRun;
    end.try_elsewhere = world_.plant != Plant::kHidesBreakage;
  } else if (stopped) {
    end.kind = plan.key.empty() ? JobEnd::Kind::kFail : JobEnd::Kind::kHandBack;
    end.error = "told to stop";
  } else if (world_.ledger.job(plan.tag).runs <= plan.hand_backs()) {
    end.kind = JobEnd::Kind::kHandBack;
    if (plan.tag % 2 == 0) end.retry_after = Millis{plan.tag % 7 * 100};
  } else if (job.attempt <= plan.fails) {
    end.kind = JobEnd::Kind::kFail;
    end.error = "attempt " + std::to_string(job.attempt) + " fails";
    if (plan.tag % 3 == 0) end.retry_after = Millis{200 + plan.tag % 7 * 100};
  } else {
    end.kind = plan.end;
    if (end.kind == JobEnd::Kind::kOk && plan.result_bytes > 0) {
      wire::Writer(end.result).bin(result_of(plan));
      if (world_.plant == Plant::kSpoilsResults) ++end.result.back();
    }
    if (end.kind != JobEnd::Kind::kOk) end.error = "it can never be";
  }
  return end;
}

}  // namespace headrace::sim
