// The classes of core/job/owner/tables, each without the parts above it.
#include "core/base/invariant.h"
#include "tests/unit/job/owner_parts.h"

namespace headrace::job {

TEST_CASE_METHOD(TableParts, "JobStorage finds a job in the store or in memory, by its level") {
  const JobPtr stored = store_job(), in_memory = store_job(Level::kMemory);
  CHECK(storage.find_memory_job(in_memory->id) == in_memory);
  CHECK(storage.find_memory_job(stored->id) == nullptr);
  stored->attempts = 3;
  storage.write(turn, *stored);
  JobPtr read;
  storage.look_up(stored->id, [&](Turn&, auto found) { read = found.value().job; });
  commit();
  REQUIRE(read);
  CHECK(read->attempts == 3);
}

TEST_CASE_METHOD(TableParts, "JobStorage logs the return of a stopped job as a stop") {
  const JobPtr job = store_job();
  storage.log_interrupted(turn, *job, DeliveryOutcome::kReturned, "interrupted");
  job->extended.edit().ends_as = JobState::kStopped;
  storage.log_interrupted(turn, *job, DeliveryOutcome::kReturned, "interrupted");
  const auto& entries = job->delivery_log->entries;
  REQUIRE(entries.size() == 2);
  CHECK(entries[0].error == "interrupted");
  CHECK(entries[1].outcome == DeliveryOutcome::kStopped);
  CHECK(entries[1].error.empty());
}

TEST_CASE_METHOD(TableParts, "Leases renews a window, and a detached job by its own deadline") {
  Leases& leases = active.leases();
  Window& window = connect(2);
  const JobPtr job = store_job();
  ActiveJob& run = start(job, window);
  window.silent = true;
  pass(Millis{500});
  leases.renew(turn, run);
  CHECK(window.heard == turn.mono);
  CHECK_FALSE(window.silent);

  active.detach(turn, run, turn.mono + Millis{1});
  leases.renew(turn, run);
  pass(kLease - Millis{1});
  CHECK(leases.check_deadlines(turn).empty());
  pass(Millis{1});
  CHECK(leases.check_deadlines(turn) == std::vector{job->number});
  leases.postpone(Millis{7});
  leases.begin_check();
  CHECK_THROWS_AS(leases.invariants(), BrokenInvariant);  // No timer covers the deadline.
  CHECK(leases.check_deadlines(turn).empty());
  CHECK(leases.next_check() == turn.mono + Millis{7});
}

TEST_CASE_METHOD(TableParts, "Leases gives a lapsed dispatch only to its node and token, once") {
  Leases& leases = active.leases();
  const JobPtr job = store_job();
  job->extended.edit().lapsed = {{1, 5}, node_id(2), 1000};
  const wire::JobClaim claim{job->number, {1, 5}};
  leases.remember_lapsed(job);
  CHECK(leases.take_lapsed(node_id(3), claim) == nullptr);
  CHECK(leases.take_lapsed(node_id(2), {job->number, {1, 6}}) == nullptr);
  leases.forget_lapsed(node_id(2), 1000);
  CHECK(leases.take_lapsed(node_id(2), claim) == job);
  CHECK_FALSE(leases.has_lapsed());
  leases.remember_lapsed(job);
  leases.forget_lapsed(node_id(2), 1001);
  CHECK_FALSE(leases.has_lapsed());
}

TEST_CASE_METHOD(TableParts, "ActiveJobs releases what a job holds, from whichever stage") {
  const auto stage = GENERATE(ActiveJob::Stage::kLeaving, ActiveJob::Stage::kRecorded,
                              ActiveJob::Stage::kDetached);
  Window& window = connect(2);
  const JobPtr job = store_job();
  job->params = "12345";
  ActiveJob& run = start(job, window);
  if (stage == ActiveJob::Stage::kRecorded) active.set_recorded(run);
  if (stage == ActiveJob::Stage::kDetached) active.detach(turn, run, turn.mono + kLease);
  run.may_run = stage == ActiveJob::Stage::kDetached;
  active.invariants();
  CHECK(window.bytes == (run.may_run ? 0 : 5));
  CHECK(window.share->held == 1);
  CHECK(active.find_current({job->number, job->dispatch->token}) == &run);
  CHECK(active.find_current({job->number, {}}) == nullptr);

  active.remove(job->number, false);
  CHECK_FALSE(job->dispatch);
  CHECK(window.bytes + window.leaving + window.recorded.size() + window.share->held == 0);
  CHECK(active.leases().detached_count() == 0);
}

TEST_CASE_METHOD(TableParts, "ActiveJobs repeats an order each second until the dispatch ends") {
  const JobPtr job = store_job();
  start(job, connect(2));
  active.repeat_order(turn, job->number);
  for (int step = 0; step < 4; ++step, pass(Millis{500})) active.send_orders(turn);
  CHECK(sent(wire::Kind::kJobOrder) == 2);
  active.remove(job->number, false);
  active.send_orders(turn);
  CHECK(sent(wire::Kind::kJobOrder) == 2);
  CHECK(active.next_timer() == kNever);
}

TEST_CASE("OutgoingJobs counts jobs by lane, and remembers which have left their lanes") {
  OutgoingJobs outgoing;
  Standing first, second;
  first.number = 1;
  second.number = 2;
  outgoing.add(first);
  outgoing.add(second);
  outgoing.set_left_lane(2);
  outgoing.invariants();
  CHECK(outgoing.count_by_lane().at(0) == 2);
  CHECK_FALSE(outgoing.remove(first));
  CHECK_FALSE(outgoing.contains(1));
  CHECK(outgoing.remove(second));
  CHECK(outgoing.count_by_lane().empty());
}

TEST_CASE_METHOD(TableParts, "JobFetcher returns the copy that has changed during the read") {
  const JobPtr job = store_job();
  const bool changes = GENERATE(false, true);
  JobPtr fetched;
  fetcher.begin_tracking();
  fetcher.fetch(turn, job->number, [&](Turn&, const auto& read) { fetched = read.value(); });
  CHECK(fetcher.is_fetching(job->number));
  job->attempts = 4;
  if (changes) fetcher.on_changed(job);
  commit();
  REQUIRE(fetched);
  CHECK(fetched->attempts == (changes ? 4 : 0));
  CHECK_FALSE(fetcher.is_fetching(job->number));
  CHECK(fetcher.end_tracking().changed.contains(job->number) == changes);
}

TEST_CASE_METHOD(TableParts, "JobTimers wakes a job and reports an expiry at their times") {
  JobTimers& timers = waiting.timers();
  const JobPtr job = store_job();
  waiting.remove(*job);
  job->due = turn.wall + Millis{100};
  job->extended.edit().expires = turn.wall + Millis{300};
  timers.delay(turn, *job, true);
  timers.watch_expiry(turn, *job, true);
  std::vector<std::uint64_t> expired;
  const auto tick_after = [&](Millis duration) {
    pass(duration);
    timers.tick(turn, [&](std::uint64_t number) { expired.push_back(number); });
  };
  CHECK(timers.next_timer(turn) == turn.mono + Millis{100});
  tick_after(Millis{99});
  CHECK(queues.waiting() == 0);
  tick_after(Millis{1});
  CHECK(queues.waiting() == 1);
  CHECK(expired.empty());
  tick_after(Millis{200});
  CHECK(expired == std::vector{job->number});
  CHECK(timers.next_timer(turn) == kNever);
}

TEST_CASE_METHOD(TableParts, "ReroutedJobs holds a job until an untried worker has credit") {
  ReroutedJobs& rerouted = waiting.rerouted();
  Window& broken = connect(2, 1);
  Window& busy = connect(3);
  const JobPtr job = store_job();
  Lane& lane = queues.lane(job->lane);
  job->dispatch = {{}, broken.key.node, broken.life, broken.key.consumer};
  mark_tried(*job);
  CHECK(rerouted.untried(lane, {job->extended->tried}) == std::vector{&busy});
  REQUIRE(rerouted.choose_window(turn, lane, *job, broken) == nullptr);
  rerouted.add(*job, lane);
  rerouted.review();
  CHECK(busy.sought);
  CHECK(queues.waiting() == 0);

  connect(3, 1);
  rerouted.review();
  CHECK(rerouted.empty());
  CHECK(queues.waiting() == 1);
  CHECK(rerouted.choose_window(turn, lane, *job, broken) == &busy);
}

TEST_CASE_METHOD(TableParts, "WaitingJobs removes a job from wherever it waits") {
  const std::string where = GENERATE("lane", "pause", "aside", "rerouted");
  const JobPtr job = store_job();
  Lane& lane = queues.lane(job->lane);
  job->attempts = 1;
  if (where == "pause" || where == "aside") waiting.remove(*job);
  if (where == "pause") waiting.add_paused(turn, *job, Millis{100});
  if (where == "aside") waiting.timers().set_aside(turn, job->number, lane, Millis{100});
  if (where == "rerouted") waiting.rerouted().add(*job, lane);
  CHECK(waiting.is_ready(turn, *job) == (where != "pause"));

  waiting.remove(*job);
  CHECK(lane.waiting.size() + lane.pausing == 0);
  CHECK_THROWS_AS(waiting.invariants(), BrokenInvariant);  // The unfinished job is now nowhere.
  queues.finish(lane);
  waiting.invariants();
}

TEST_CASE_METHOD(TableParts, "ConsumerNodes counts jobs only for other nodes that are up") {
  store_job();
  connect(1);
  CHECK(nodes.unfinished_for_others() == 0);
  connect(2);
  CHECK(nodes.unfinished_for_others() == 1);
  nodes.set_away(node_id(2));
  CHECK(nodes.unfinished_for_others() == 0);
  nodes.erase_older(node_id(2), 1000);
  CHECK(nodes.worker_name(node_id(2)).ends_with("w2"));
  nodes.erase_older(node_id(2), 1001);
  CHECK(nodes.worker_name(node_id(2)) == node_id(2).hex());
}

TEST_CASE_METHOD(TableParts, "JobNotifier notifies only listeners that have added or run the job") {
  const JobPtr job = store_job();
  job->adder.node = node_id(2);
  job->consumer = node_id(3);
  notifier.set_listening(node_id(2), true);
  notifier.set_listening(node_id(4), true);
  notifier.notify(turn, News::kFinished, *job);
  REQUIRE(sent(wire::Kind::kJobNews) == 1);
  CHECK(log.sent.back().to == node_id(2));
  notifier.set_listening(node_id(2), false);
  notifier.notify(turn, News::kFinished, *job);
  CHECK(sent(wire::Kind::kJobNews) == 1);
}

}  // namespace headrace::job
