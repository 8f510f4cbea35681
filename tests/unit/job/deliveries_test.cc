// The record of a job's deliveries, and searches that skip the waiting jobs.
#include "core/job_store/worker_names.h"
#include "headrace/limits/jobs.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

using LogLines = std::vector<std::string>;

TestConsumer& named_worker(OwnerWorld& w, std::uint64_t node, const std::string& name) {
  auto& consumer = *w.consumers.emplace_back(
      std::make_unique<TestConsumer>(node_id(node), 1000, 1, Marks{1, 0}));
  w.owner->consumers().set_consumers(w.now, consumer.node, consumer.life,
                                     {{consumer.number, "*", 1}}, {.name = name, .cores = 1});
  w.settle();
  return consumer;
}

// Each delivery as "WORKER OUTCOME ERROR".
LogLines delivery_lines(OwnerWorld& w, const JobId& id) {
  const auto info = w.info(id).value();
  LogLines lines;
  for (const JobDelivery& one : info.delivery_log) {
    lines.push_back(one.worker + ' ' + std::string(to_string(one.outcome)) +
                    (one.error.empty() ? "" : ' ' + one.error));
  }
  return lines;
}

void fail_attempt(OwnerWorld& w, TestConsumer& worker, const std::string& error) {
  w.finish(worker, 0, JobEnd::Kind::kFail, error, Millis{0});
  w.advance(Millis{1});
}

}  // namespace

TEST_CASE("A first delivery that succeeds is listed, although the job has no row for it") {
  OwnerWorld w;
  auto& worker = named_worker(w, 2, "birch");
  const auto started = w.now.wall;
  const auto id = w.add(spec());
  CHECK(w.info(id)->delivery_log == std::vector<JobDelivery>{{worker.node, "birch", started}});
  w.advance(std::chrono::seconds{2});
  const auto ended = w.now.wall;
  w.finish(worker);
  w.reopen();
  CHECK(w.rows(keys::Space::kErrors) == 0);
  CHECK(w.info(id)->delivery_log == std::vector<JobDelivery>{{worker.node, "birch", started, ended,
                                                              DeliveryOutcome::kSucceeded}});
  CHECK(w.info(id)->delivery_log_dropped == 0);
}

TEST_CASE("Each delivery is listed with its worker, its outcome and its own error") {
  OwnerWorld w;
  auto job = spec();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  auto& first = named_worker(w, 2, "birch");
  const auto id = w.add(job);
  fail_attempt(w, first, "one");
  w.finish(first, 0, JobEnd::Kind::kHandBack);
  fail_attempt(w, first, "two");
  first.deaf = true;
  w.owner->consumers().on_restarted(w.now, first.node, first.life + 1);
  auto& second = named_worker(w, 3, "cedar");
  w.settle();
  w.finish(second, 0, JobEnd::Kind::kCancel, "three");
  if (job.level == Level::kDisk) w.reopen();
  CHECK(delivery_lines(w, id) == LogLines{"birch failed one", "birch returned", "birch failed two",
                                          "birch lost the worker's process ended",
                                          "cedar cancelled three"});
  const auto info = w.info(id).value();
  CHECK(std::ranges::count_if(info.delivery_log, &JobDelivery::counted) == 3);
  CHECK(info.attempt == 3);
}

TEST_CASE("A job that comes back is listed only if its handler had started") {
  OwnerWorld w;
  auto& worker = named_worker(w, 2, "birch");
  const auto id = w.add(spec());
  const bool started = GENERATE(false, true);
  worker.deaf = true;
  const auto& item = worker.job().item;
  w.owner->consumers().on_hand_back(w.now, worker.node, {{{item.job_number, item.token}}, started});
  w.settle();
  w.reopen();
  CHECK(delivery_lines(w, id) ==
        (started ? LogLines{"birch returned the worker interrupted the run"} : LogLines{}));
}

TEST_CASE("A delivery that was lost goes on when its worker returns") {
  OwnerWorld w;
  auto& worker = named_worker(w, 2, "birch");
  const auto started = w.now.wall;
  const auto id = w.add(spec());
  REQUIRE(worker.held.size() == 1);
  worker.deaf = true;
  w.owner->on_dead(w.now, worker.node);
  w.advance(std::chrono::seconds{1});
  w.reopen();
  CHECK(delivery_lines(w, id) == LogLines{"birch lost the owner lost contact with the worker"});
  worker.deaf = false;
  w.finish(worker);
  w.reopen();
  CHECK(delivery_lines(w, id) == LogLines{"birch succeeded"});
  CHECK(w.info(id)->delivery_log.at(0).started == started);
  CHECK(w.info(id)->delivery_log_dropped == 0);
}

TEST_CASE("A delivery stays lost if its worker returns without a run") {
  OwnerWorld w;
  auto& worker = named_worker(w, 2, "birch");
  const auto id = w.add(spec());
  const wire::JobClaim claim{worker.job().item.job_number, worker.job().item.token};
  worker.deaf = true;
  w.owner->on_dead(w.now, worker.node);
  w.settle();
  w.reopen();
  w.owner->consumers().on_alive(w.now, worker.node);
  w.settle();
  REQUIRE(delivery_lines(w, id) == LogLines{"birch active"});
  if (GENERATE(false, true)) {
    w.owner->consumers().on_hand_back(w.now, worker.node, {{claim}});
  } else {
    w.owner->consumers().on_claims(w.now, worker.node, worker.life, {{}, 0, UINT64_MAX});
  }
  w.settle();
  CHECK(delivery_lines(w, id) == LogLines{"birch lost the owner lost contact with the worker"});
  CHECK(w.info(id)->delivery_log_dropped == 0);
}

TEST_CASE("The log keeps the newest deliveries, and counts the others") {
  OwnerWorld w;
  auto& worker = named_worker(w, 2, "birch");
  auto job = spec();
  job.max_attempts = 100;
  const auto id = w.add(job);
  for (std::size_t i = 1; i <= limits::kLoggedDeliveries; ++i) {
    fail_attempt(w, worker, std::to_string(i));
  }
  CHECK(w.info(id)->delivery_log_dropped == 0);
  w.finish(worker, 0, JobEnd::Kind::kHandBack);
  w.finish(worker);
  w.reopen();
  const auto lines = delivery_lines(w, id);
  REQUIRE(lines.size() == limits::kLoggedDeliveries + 1);
  CHECK(lines.front() == "birch failed 2");
  CHECK(lines.back() == "birch succeeded");
  CHECK(w.info(id)->delivery_log_dropped == 1);
}

TEST_CASE("A full table of names forgets the worker that left first, also on disk") {
  OwnerWorld w;
  WorkerNames names;
  const auto is_present = [](const NodeId& node) { return node == node_id(1); };
  const auto reopened = [&] {
    names.write(w.now);
    w.settle();
    WorkerNames read;
    read.open(*w.store.snapshot().value());
    return read;
  };
  for (std::size_t n = 1; n <= limits::kWorkerNames; ++n) {
    names.remember(node_id(n), std::to_string(n), is_present);
  }
  CHECK(reopened().find(node_id(2)) == "2");
  const auto newest = node_id(limits::kWorkerNames + 1);
  names.remember(newest, std::string(limits::kWorkerNameBytes + 1, 'x'), is_present);
  const auto read = reopened();
  CHECK(read.find(node_id(1)) == "1");
  CHECK(read.find(node_id(2)).empty());
  CHECK(read.find(node_id(3)) == "3");
  CHECK(read.find(newest).size() == limits::kWorkerNameBytes);
}

TEST_CASE("A search for active or failed jobs does not read the waiting jobs") {
  OwnerWorld w;
  auto job = spec();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  auto waiting = job;
  waiting.topic = "other";
  auto& worker = w.consumer(2, "work");
  const auto failed = w.add(job);
  const auto first = w.add(job);
  w.add_many(std::vector<NewJob>(job.level == Level::kDisk ? 9'000 : 20, waiting));
  const auto last = w.add(job);
  w.finish(worker, 0, JobEnd::Kind::kGiveUp);

  std::size_t reads = 0;
  w.read_fails = [&] { return ++reads == 0; };
  const auto found = [&](const JobFilter& filter) {
    reads = 0;
    const auto jobs = w.find(filter).value();
    std::vector<JobId> ids;
    for (const JobInfo& info : jobs) ids.push_back(info.id);
    return ids;
  };
  CHECK(found({.state = JobState::kActive}) == std::vector{first, last});
  CHECK(reads == 1);
  CHECK(found({.state = JobState::kActive, .limit = 1, .newest = true}) == std::vector{last});
  CHECK(found({.failed = true}) == std::vector{failed});
  CHECK(reads == 1);
  CHECK(found({.states = {JobState::kActive, JobState::kGivenUp}}) ==
        std::vector{failed, first, last});
  CHECK(found({.state = JobState::kDelayed}).empty());
  CHECK(reads == (job.level == Level::kDisk ? 2 : 1));
}

}  // namespace headrace::job
