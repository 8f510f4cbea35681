// The classes of owner/lifecycle and owner/transfer, without the parts above them.
#include "tests/unit/job/owner_parts.h"

namespace headrace::job {
namespace {

JobChanger changer_of(LifecycleParts& p) {
  return {p.storage,  p.queues,   p.active,   p.fetcher,   p.waiting,
          p.notifier, p.finisher, p.requeuer, p.admission, p.nodes};
}

}  // namespace

TEST_CASE_METHOD(LifecycleParts, "JobFinisher stores, counts and reports a final state") {
  const JobPtr job = store_job();
  finisher.expire(turn, job);
  CHECK(finished == std::vector{JobState::kExpired});
  CHECK(finisher.counts().unsuccessful == 1);
  CHECK(finisher.counts().succeeded == 0);
  waiting.invariants();
  JobPtr read;
  storage.look_up(job->id, [&](Turn&, auto found) { read = found.value().job; });
  commit();
  REQUIRE(read);
  CHECK(read->state == JobState::kExpired);
}

TEST_CASE_METHOD(LifecycleParts,
                 "JobRequeuer returns a job to its position, unless it is stopped") {
  const bool stopped = GENERATE(false, true);
  const JobPtr first = store_job(), second = store_job();
  start(first, connect(2));
  if (stopped) first->extended.edit().ends_as = JobState::kStopped;
  requeuer.requeue(turn, first->number);
  requeuer.requeue(turn, first->number);
  CHECK(requeuer.requeued() == 1);
  CHECK(queues.lane(first->lane).head.job == (stopped ? second : first)->number);
  CHECK(finished.size() == (stopped ? 1 : 0));
  waiting.invariants();
}

TEST_CASE_METHOD(LifecycleParts, "JobRequeuer doubles the pause of repeated hand-backs") {
  Window& window = connect(2);
  const JobPtr job = store_job();
  job->consumer = window.key.node;
  for (const Millis pause : {Millis{0}, Millis{100}, Millis{200}}) {
    start(job, window);
    ++job->deliveries;
    requeuer.hand_back(turn, requeuer.end_dispatch(job->number), std::nullopt);
    CHECK(job->due.value_or(turn.wall) == turn.wall + pause);
  }
  CHECK(job->attempts + job->deliveries == 0);
}

TEST_CASE_METHOD(LifecycleParts, "JobSender waits for the commit, except after a single add") {
  const bool single = GENERATE(false, true);
  connect(2, 1);
  const auto number = add();
  add();
  if (single) sender.on_single_add(number);
  assign();
  CHECK(sent(wire::Kind::kJobItem) == (single ? 1 : 0));
  commit();
  CHECK(sent(wire::Kind::kJobItem) == 1);
  CHECK(sender.dispatched() == 1);  // There is no credit for the second job.
  active.invariants();
}

TEST_CASE_METHOD(LifecycleParts, "JobAdmission keeps a caller's adds in order during a lookup") {
  std::string answered;
  const auto add_on = [&](std::uint64_t line, char name, const NewJob& job) {
    const auto done = [&answered, name](const Result<Added>& added) {
      answered += added ? name : '!';
    };
    admission.add(turn, {job}, true, done, {.line = line});
  };
  NewJob with_id = spec();
  with_id.id = JobId::from_halves(5, 5);
  add_on(1, 'a', with_id);
  add_on(1, 'b', spec());
  add_on(2, 'c', spec());
  CHECK(answered == "c");
  commit();
  CHECK(answered == "cab");
}

TEST_CASE(
    "JobAdmission refuses a whole add for a full queue, but only the excess of a joined add") {
  LifecycleParts p(ParamSet{{"max_length", 2}});
  const std::vector jobs(3, spec());
  CHECK(p.admission.admit(p.turn, {.jobs = jobs}).error().code == Code::kFull);
  CHECK(p.queues.waiting() == 0);
  const auto joined = p.admission.admit(p.turn, {.jobs = jobs, .joined = true});
  REQUIRE(joined.value().refused.size() == 1);
  CHECK(joined->refused[0].index == 2);
  CHECK(p.admission.admit(p.turn, {.jobs = jobs, .parent = 1}));  // A handler's jobs always fit.
  CHECK(p.queues.waiting() == 5);
}

TEST_CASE("JobOutcomes retries a failed job until its attempts are used up") {
  LifecycleParts p(ParamSet{{"max_attempts", 2}});
  Window& window = p.connect(2);
  const JobPtr job = p.store_job();
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(p.finished.empty());
    p.start(job, window);
    const auto done = done_of(*job, JobEnd::Kind::kFail);
    p.outcomes.apply(p.turn, p.requeuer.end_dispatch(job->number), done);
  }
  CHECK(p.outcomes.retried() == 1);
  CHECK(p.finished == std::vector{JobState::kGivenUp});
}

TEST_CASE_METHOD(LifecycleParts, "JobOutcomes reroutes a job only if another worker is left") {
  const bool has_other = GENERATE(false, true);
  if (has_other) connect(3);
  const JobPtr job = store_job();
  start(job, connect(2));
  job->consumer = node_id(2);
  mark_tried(*job);
  auto done = done_of(*job, JobEnd::Kind::kGiveUp);
  done.cannot_run = true;
  outcomes.apply(turn, requeuer.end_dispatch(job->number), done);
  CHECK(outcomes.rerouted() == (has_other ? 1 : 0));
  CHECK(waiting.contains(*job) == has_other);
}

TEST_CASE_METHOD(LifecycleParts, "JobChanger stops a waiting job now, and a running job later") {
  connect(2, 1);
  const JobPtr running = run();
  const call::ChangeJobs stop{.numbers = {running->number, add()}};
  JobChanger changer = changer_of(*this);
  std::uint64_t count = 0;
  changer.change(turn, stop, {},
                 [&](const ChangedJobs& jobs, const After&) { count = jobs.count; });
  commit();
  CHECK(count == 2);
  CHECK(finished == std::vector{JobState::kStopped});
  CHECK(running->extended->ends_as == JobState::kStopped);
  CHECK(active.contains(running->number));
}

TEST_CASE("JobChanger drops each excess job once, although its read takes several turns") {
  LifecycleParts p(ParamSet{{"max_length", 2}, {"overflow", "drop_oldest"}});
  JobChanger changer = changer_of(p);
  p.store_job();
  const JobPtr kept = p.store_job();
  p.store_job();
  changer.drop_oldest(p.turn);
  changer.drop_oldest(p.turn);
  CHECK(p.storage.lookups().waiting() == 1);
  p.commit();
  CHECK(p.finished == std::vector{JobState::kDropped});
  CHECK(p.queues.lane(kept->lane).head.job == kept->number);
}

TEST_CASE("PlaceLender starts only the awaited job beyond the concurrency of its queue") {
  LifecycleParts p(ParamSet{{"concurrency", 1}});
  PlaceLender lender(p.storage, p.queues, p.dispatcher, p.active, p.fetcher, p.waiting, p.finisher,
                     p.sender);
  p.connect(2, 4);
  const JobPtr parent = p.run(), other = p.store_job(), child = p.store_job();
  p.active.follow_wait(parent->number, child->id);
  for (int round = 0; round < 2; ++round, p.commit()) lender.lend_places(p.turn);
  CHECK(p.active.contains(child->number));
  CHECK_FALSE(p.active.contains(other->number));
  CHECK(p.queue().places_taken() == 1);
  p.active.invariants();

  p.active.follow_wait(parent->number, {});
  CHECK(p.queue().places_taken() == 2);
  p.active.invariants();
}

TEST_CASE("A job from JobExporter is frozen until the answer, and JobImporter takes it once") {
  LifecycleParts p, to;
  JobExporter exporter(p.storage, p.queues, p.dispatcher, p.active, p.fetcher, p.waiting,
                       p.finisher, p.requeuer);
  JobImporter importer(to.storage, to.queues, to.waiting, to.finisher, to.admission);
  NewJob with_id = spec();
  with_id.id = JobId::from_halves(5, 5);
  const auto number = p.add(with_id);
  exporter.halt(p.turn, p.queue().spec, "it moves", 0);
  p.commit();
  std::vector<PackedJob> packed;
  exporter.pack(p.turn, {.queue = "default", .listed = {number}},
                [&](Turn&, auto selection) { packed = selection.value().jobs; });
  p.commit();
  REQUIRE(packed.size() == 1);
  const JobPtr job = packed[0].job;
  exporter.on_sent(*job);
  CHECK_FALSE(p.waiting.contains(*job));
  exporter.on_refused(p.turn, {job});
  CHECK(p.waiting.contains(*job));
  exporter.on_sent(*job);
  exporter.on_accepted(p.turn, {job}, node_id(2), [](const Job&) { return false; });
  CHECK(p.queue().unfinished == 0);
  p.waiting.invariants();

  const auto receive = [&](Turn& turn, TransferBatch batch) {
    importer.receive(turn, std::move(batch), {});
  };
  const Bytes row = transfer_row({.from = node_id(3), .queue = "default"}, packed);
  for (int round = 0; round < 2; ++round, to.commit())
    importer.drop_duplicates(
        to.turn, read_transfer(row).value(), [](const Job&) { return true; }, receive);
  CHECK(to.queue().unfinished == 1);
}

}  // namespace headrace::job
