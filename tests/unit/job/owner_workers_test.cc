// The classes of core/job/owner/workers and core/job/owner/views, without the parts above them.
#include "headrace/limits/jobs.h"
#include "tests/unit/job/owner_parts.h"

namespace headrace::job {

TEST_CASE_METHOD(WorkerParts, "HealthMonitor pauses a worker only after another has run its job") {
  Window &broken = connect(2), &well = connect(3);
  const JobPtr job = store_job();
  start(job, broken);
  mark_tried(*job);
  auto failure = done_of(*job, JobEnd::Kind::kFail);
  failure.may_pause = failure.cannot_run = true;
  for (std::uint64_t i = 0; i < limits::kFailuresBeforePause; ++i)
    health.count_outcome(turn, broken, *job, failure, {});
  CHECK_FALSE(broken.health.paused());
  health.count_outcome(turn, well, *job, done_of(*job), broken.key.node);
  CHECK(broken.health.paused());
  CHECK(health.next_timer() == turn.mono + WorkerHealth::kPauses.first);
  health.invariants();
  pass(WorkerHealth::kPauses.first);
  health.tick(turn);
  CHECK_FALSE(broken.health.paused());
  CHECK(health.next_timer() == kNever);
}

TEST_CASE_METHOD(WorkerParts, "Completions accepts one token, and answers its repeat alike") {
  connect(2, 1);
  const auto done = done_of(*run());
  auto stale = done;
  ++stale.token.number;
  for (const auto& message : {stale, done, done}) {
    completions.on_done(turn, node_id(2), message);
    commit();
    completions.end_turn(turn);
  }
  CHECK(sent(wire::Kind::kJobDoneAck) == 3);
  CHECK(completions.refused() == 1);
  CHECK(finished == std::vector{JobState::kSucceeded});
}

TEST_CASE("RunReports lets a limited job start only for the consumer that has it") {
  WorkerParts p(ParamSet{{"concurrency", 1}});
  p.connect(2, 1);
  const JobPtr job = p.run();
  const Report report{.number = job->number, .token = job->dispatch->token, .sent = 1};
  p.reports.on_report(p.turn, node_id(3), report);
  CHECK_FALSE(p.active.at(job->number).may_run);
  p.reports.on_report(p.turn, node_id(2), report);
  CHECK(p.active.at(job->number).may_run);
  CHECK(p.sent(wire::Kind::kJobOrder) == 2);
}

TEST_CASE_METHOD(WorkerParts, "RunReports resumes a dispatch that LostRuns has let lapse") {
  const auto proof = GENERATE(LossProof::kNone, LossProof::kRestarted);
  connect(2, 1);
  const JobPtr job = run();
  const wire::JobClaim claim{job->number, job->dispatch->token};
  lost.lose(turn, job->number, proof);
  CHECK(waiting.contains(*job));
  CHECK(job->extended->silent_ends == 1);
  reports.resume(turn, node_id(2), claim);
  const bool may_still_run = proof == LossProof::kNone;
  CHECK((active.find_current(claim) != nullptr) == may_still_run);
  CHECK(job->delivery_log->entries.empty() == may_still_run);
  active.invariants();
  waiting.invariants();
}

TEST_CASE("LostRuns keeps the place of a limited job for 1.1 leases") {
  WorkerParts p(ParamSet{{"concurrency", 1}});
  p.connect(2, 1);
  const JobPtr job = p.run();
  p.active.at(job->number).may_run = true;
  p.pass(kLease + kLease / 10 - Millis{1});
  p.lost.lose(p.turn, job->number, LossProof::kNone);
  CHECK(p.active.at(job->number).stage == ActiveJob::Stage::kDetached);
  p.pass(Millis{1});
  p.lost.lose(p.turn, job->number, LossProof::kNone);
  CHECK(p.waiting.contains(*job));
}

TEST_CASE_METHOD(WorkerParts, "ConsumerMonitor ends a lease on time, not counting a standstill") {
  ConsumerMonitor monitor(dispatcher, active, nodes, requeuer, sender, reports, lost);
  const Window& window = connect(2, 1);
  const JobPtr job = run();
  pass(kLease);
  monitor.held_up(Millis{1});
  monitor.check_leases(turn);
  CHECK(active.contains(job->number));
  CHECK(active.next_timer() == turn.mono + Millis{1});
  pass(Millis{1});
  monitor.check_leases(turn);
  CHECK(waiting.contains(*job));
  CHECK(window.silent);
}

TEST_CASE_METHOD(WorkerParts, "ReachabilityMonitor logs a consumer that never answers, once") {
  reachability.find_contacts_by([](const NodeId&) { return Contact{"far-away"}; });
  connect(2, 1);
  const JobPtr job = run();
  CHECK(reachability.why_undelivered(job->number).empty());
  for (int period = 0; period < 200; ++period, pass(Millis{100})) reachability.check(turn);
  commit();
  REQUIRE(log.notes.size() == 1);
  CHECK_THAT(log.notes[0], Catch::Contains("far-away"));
  CHECK(reachability.why_undelivered(job->number) == log.notes[0]);
  CHECK(reachability.unreached_consumers(queues.lane(job->lane).lane_set).all);
}

TEST_CASE_METHOD(WorkerParts, "The views agree on a job that nobody consumes") {
  QueueStatistics statistics(storage, queues, dispatcher, active, fetcher, waiting, nodes, health,
                             reachability);
  JobQueries queries(storage, active, statistics);
  const JobId id = storage.numbers().id_of(add());
  commit();
  pass(Millis{250});
  QueueView view;
  call::QueueMetrics metrics;
  JobInfo info;
  statistics.view(turn, "", [&](Result<QueueView> seen) { view = seen.value(); });
  statistics.measure_queues(turn, [&](call::QueueMetrics seen) { metrics = std::move(seen); });
  queries.look(turn, id, [&](Result<JobInfo> seen) { info = seen.value(); });
  commit();
  CHECK(view.queues.at(0).figures.oldest == Millis{250});
  CHECK(metrics.queues.at(0).oldest_micros == 250'000);
  CHECK(view.queues.at(0).why == "no node consumes work");
  CHECK(info.why == "no node consumes work");
  QueueInspector inspector(turn, queues, dispatcher, active, waiting.rerouted(), reachability);
  CHECK(inspector.wait_of(queues.lane_sets().begin()->second, {}).cause ==
        call::WaitingWork::Cause::kNoWorker);
}

}  // namespace headrace::job
