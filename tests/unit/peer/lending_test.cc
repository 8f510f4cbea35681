// A run that waits for another job lends its slot to awaited jobs, and its place under its queue's
// limits to the job that it waits for.
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

struct LendingWorld : JobWorld {
  JobId add_job(const std::string& topic, const std::string& key = "") {
    auto job = new_job(topic);
    if (!key.empty()) job.extras.edit().key = key;
    return add_jobs(1, job).at(0);
  }
  // The handler of the i-th run begins to wait for a job, or with a zero id goes on.
  void await(TestPeer& at, std::size_t i, const JobId& awaited) {
    at.peer->on_job_awaits(at.started.at(i).run, awaited);
    at.peer->on_job_waiting(at.started.at(i).run, !awaited.is_zero());
    advance(1200ms);
  }
};

using StartedTopics = std::vector<std::string>;

StartedTopics topics_started(const TestPeer& at) {
  StartedTopics topics;
  for (const auto& start : at.started) topics.push_back(start.job->topic);
  return topics;
}

TEST_CASE("Only the awaited job gets the place of a waiting run, at every kind of limit") {
  const std::string limit = GENERATE("concurrency", "parallel", "per_key", "hwm");
  const std::string key = limit == "per_key" ? "k" : "";
  CAPTURE(limit);
  LendingWorld w;
  w.set({{limit, 1}});
  auto& worker = w.worker(GENERATE(1U, 4U));
  w.add_job("parent", key);
  w.add_job("unrelated", key);
  w.await(worker, 0, w.add_job("child", key));
  w.await(worker, 1, w.add_job("grandchild", key));
  REQUIRE(topics_started(worker) == StartedTopics{"parent", "child", "grandchild"});
  for (const std::size_t run : {2U, 1U}) {
    w.finish(worker, run);
    w.await(worker, run - 1, {});
    CHECK(worker.started.size() == 3);
  }
  w.finish(worker, 0);
  CHECK(topics_started(worker).back() == "unrelated");
}

TEST_CASE("A lent slot takes only awaited jobs, from any queue and at any depth") {
  LendingWorld w;
  w.set({{"topics", GENERATE("unrelated", "child", "grandchild")}}, "other");
  // With marks, the unrelated jobs have been fetched in advance when the first wait begins.
  auto& worker = GENERATE(false, true) ? w.worker(1, Marks{8, 7}) : w.worker();
  w.add_job("parent");
  w.add_jobs(20, new_job("unrelated"));
  w.await(worker, 0, w.add_job("child"));
  w.await(worker, 1, w.add_job("grandchild"));
  for (const std::size_t run : {2U, 1U}) {
    REQUIRE(topics_started(worker) == StartedTopics{"parent", "child", "grandchild"});
    w.finish(worker, run);
    w.advance(1s);
    w.await(worker, run - 1, {});
  }
  w.await(worker, 0, w.add_job("second child"));
  CHECK(topics_started(worker).back() == "second child");
  w.finish(worker, 3);
  w.finish(worker, 0);
  w.advance(1s);
  CHECK(topics_started(worker).back() == "unrelated");
}

TEST_CASE("Only the lent slots of a consumer are kept for awaited jobs") {
  LendingWorld w;
  auto& worker = w.worker(2);
  w.add_job("parent");
  auto later = new_job("child");
  later.extras.edit().delay = 10s;
  w.await(worker, 0, w.add_jobs(1, later).at(0));
  const auto last = w.add_jobs(3, new_job("unrelated")).back();
  w.advance(1s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "unrelated"});
  CHECK(w.info(last).why.find("keep their slots") != std::string::npos);
  w.advance(10s);
  w.finish(worker, 1);
  w.advance(1s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "unrelated", "child", "unrelated"});
}

TEST_CASE("A lent slot takes a job that a handler of another consumer waits for") {
  LendingWorld w;
  TestPeer& left = w.add(2, false);
  TestPeer& right = w.add(3, false);
  left.peer->add_consumer(w.now, {*TopicPattern::parse("left.*"), 1, {}});
  right.peer->add_consumer(w.now, {*TopicPattern::parse("right.*"), 1, {}});
  w.meet();
  for (const auto* topic : {"left.parent", "right.parent", "left.other", "right.other"})
    w.add_job(topic);
  w.await(left, 0, w.add_job("right.child"));
  w.await(right, 0, w.add_job("left.child"));
  CHECK(topics_started(left) == StartedTopics{"left.parent", "left.child"});
  CHECK(topics_started(right) == StartedTopics{"right.parent", "right.child"});
}

TEST_CASE("A slot takes any job while its chain of waits ends at a job of another owner") {
  LendingWorld w;
  auto& worker = w.worker();
  w.add_job("parent");
  w.add_job("unrelated");
  w.await(worker, 0, w.add_job("child"));
  JobId elsewhere;
  elsewhere.bytes.fill(7);
  w.await(worker, 1, elsewhere);
  CHECK(topics_started(worker) == StartedTopics{"parent", "child", "unrelated"});
}

TEST_CASE("An awaited job keeps to the limits of a queue in which no waiting run has a place") {
  LendingWorld w;
  w.set({{"topics", "mail"}, {"concurrency", 1}}, "mail");
  auto& worker = w.worker(2);
  w.add_job("parent");
  w.add_job("mail");
  w.add_job("unrelated");
  w.await(worker, 0, w.add_job("mail"));
  CHECK(topics_started(worker) == StartedTopics{"parent", "mail"});
  w.finish(worker, 1);
  w.advance(1s);
  CHECK(std::ranges::count(topics_started(worker), "mail") == 2);
}

TEST_CASE("An awaited job gets the next place in a queue that other consumers keep busy") {
  LendingWorld w;
  w.set({{"topics", "mail.*"}, {"concurrency", 1}}, "mail");
  TestPeer& own = w.add(2, false);
  TestPeer& other = w.add(3, false);
  own.peer->add_consumer(w.now, {*TopicPattern::parse("*.own"), 1, {}});
  other.peer->add_consumer(w.now, {*TopicPattern::parse("*.other"), 1, {}});
  w.meet();
  w.add_job("parent.own");
  w.add_job("mail.other");
  w.await(own, 0, w.add_job("mail.own"));
  w.add_jobs(5, new_job("mail.other"));
  w.finish(other, 0);
  w.advance(1s);
  CHECK(topics_started(own) == StartedTopics{"parent.own", "mail.own"});
}

TEST_CASE("An awaited job starts as soon as the rate of its queue allows") {
  LendingWorld w;
  w.set({{"topics", "child"}, {"rate", "20/s"}}, "paced");
  auto& worker = w.worker();
  w.add_job("parent");
  w.await(worker, 0, w.add_job("child"));
  const auto children = w.add_jobs(5, new_job("child"));
  for (const auto& child : children) {
    const auto started = worker.started.size();
    w.finish(worker, started - 1);
    worker.peer->on_job_awaits(worker.started.at(0).run, child);
    for (int step = 0; step < 20 && worker.started.size() == started; ++step) w.advance(10ms);
    REQUIRE(worker.started.size() == started + 1);
  }
}

TEST_CASE("While an awaited job waits for its retry, its slot takes jobs of other topics") {
  LendingWorld w;
  auto& worker = w.worker();
  w.add_jobs(3, new_job("parent"));
  w.add_jobs(2, new_job("sibling"));
  w.await(worker, 0, w.add_job("collector"));
  if (GENERATE(false, true)) {  // The owner must then read the other jobs from its store.
    REQUIRE(w.restart(w.owner));
    w.advance(8s);
  }
  JobEnd end;
  end.kind = GENERATE(JobEnd::Kind::kFail, JobEnd::Kind::kHandBack);
  end.retry_after = 10s;
  w.finish(worker, 1, end);
  for (const std::size_t run : {2U, 3U}) {
    w.advance(1s);
    REQUIRE(worker.started.size() == run + 1);
    w.finish(worker, run);
  }
  w.advance(10s);
  CHECK(topics_started(worker) ==
        StartedTopics{"parent", "collector", "sibling", "sibling", "collector"});
}

TEST_CASE("The jobs that run until the retry of an awaited job keep to the limits of their queue") {
  LendingWorld w;
  w.set({{GENERATE("concurrency", "parallel", "hwm"), 1}});
  auto& worker = w.worker();
  w.add_job("parent");
  w.add_job("unrelated");
  w.await(worker, 0, w.add_job("child"));
  JobEnd end;
  end.kind = JobEnd::Kind::kFail;
  end.retry_after = 2s;
  w.finish(worker, 1, end);
  w.advance(3s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "child", "child"});
}

TEST_CASE("A slot stays kept after the owner's restart") {
  LendingWorld w;
  auto& worker = w.worker();
  w.add_job("parent");
  auto later = new_job("child");
  later.extras.edit().delay = 1h;
  w.await(worker, 0, w.add_jobs(1, later).at(0));
  REQUIRE(w.restart(w.owner));
  w.advance(8s);
  w.add_job("unrelated");
  w.advance(1s);
  CHECK(worker.started.size() == 1);
}

TEST_CASE("A parent and its child take one place together") {
  LendingWorld w;
  w.set({{GENERATE("concurrency", "parallel"), 2}});
  auto& worker = w.worker(8);
  for (const auto* topic : {"parent", "first", "second", "third"}) w.add_job(topic);
  w.await(worker, 0, w.add_job("child"));
  w.finish(worker, 1);
  w.advance(1s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "first", "child", "second"});
}

TEST_CASE("A child that outlasts the wait of its parent counts for the limit") {
  LendingWorld w;
  w.set({{GENERATE("concurrency", "parallel"), 1}});
  auto& worker = w.worker(8);
  w.add_job("parent");
  w.add_job("unrelated");
  w.await(worker, 0, w.add_job("child"));
  if (GENERATE(false, true)) w.await(worker, 0, {});
  w.finish(worker, 0);
  w.advance(1s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "child"});
  w.finish(worker, 1);
  CHECK(topics_started(worker).back() == "unrelated");
}

TEST_CASE("An awaited job that fails, or is handed back, borrows the place again") {
  LendingWorld w;
  w.set({{"concurrency", 1}});
  auto& worker = w.worker();
  w.add_job("parent");
  w.add_job("unrelated");
  const auto child = w.add_job("child");
  w.add_job("last");
  w.await(worker, 0, child);
  JobEnd end;
  end.kind = GENERATE(JobEnd::Kind::kFail, JobEnd::Kind::kHandBack);
  w.finish(worker, 1, end);
  w.advance(3s);
  REQUIRE(topics_started(worker) == StartedTopics{"parent", "child", "child"});
  SECTION("and succeeds") { w.finish(worker, 2); }
  SECTION("and runs in its turn when its parent has given up") {
    w.await(worker, 0, {});
    w.finish(worker, 2, end);
  }
  w.finish(worker, 0);
  for (std::size_t run = 3; w.count(JobState::kSucceeded) < 4; ++run) {
    REQUIRE(w.until([&] { return worker.started.size() == run + 1; }));
    w.finish(worker, run);
  }
}

TEST_CASE("The jobs ahead of an awaited job in its order borrow the place first") {
  LendingWorld w;
  w.set({{"concurrency", 1}});
  auto& worker = w.worker(8);
  w.add_job("parent");
  w.add_job("unrelated");
  w.add_job("ahead", "k");
  w.await(worker, 0, w.add_job("child", "k"));
  CHECK(topics_started(worker) == StartedTopics{"parent", "ahead"});
  w.finish(worker, 1);
  CHECK(topics_started(worker) == StartedTopics{"parent", "ahead", "child"});
}

TEST_CASE("A place is lent through a run of another queue") {
  LendingWorld w;
  w.set({{"concurrency", 1}});
  w.set({{"topics", "child"}}, "other");
  auto& worker = w.worker(8);
  w.add_job("parent");
  w.add_job("unrelated");
  w.await(worker, 0, w.add_job("child"));
  w.await(worker, 1, w.add_job("grandchild"));
  CHECK(topics_started(worker) == StartedTopics{"parent", "child", "grandchild"});
}

TEST_CASE("A place is lent again after the owner's restart, and not in a suspended queue") {
  LendingWorld w;
  w.set({{"concurrency", 1}});
  auto& worker = w.worker();
  w.add_job("parent");
  w.set({{"suspended", true}});
  w.await(worker, 0, w.add_job("child"));
  REQUIRE(w.restart(w.owner));
  w.advance(8s);
  CHECK(worker.started.size() == 1);
  w.set({{"suspended", false}});
  w.advance(2s);
  CHECK(topics_started(worker) == StartedTopics{"parent", "child"});
}

TEST_CASE("A queue moves although a run waits for a child, wherever that was added") {
  LendingWorld w;
  TestPeer& next = w.add(2, true);
  TestPeer& third = w.add(3, true);
  auto& worker = w.worker(4);
  w.set({{"scope", "cluster"}, {"concurrency", GENERATE(1, 5)}});
  w.add_job("parent");
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.request(call::MoveQueue{{}, "default", next.id(), false}).value();
  w.advance(1s);

  TestPeer& adder = *std::array{&w.owner, &next, &third}.at(GENERATE(0U, 1U, 2U));
  const auto add = w.next_call();
  adder.peer->ask(w.now, add, call::AddJobs{false, {new_job("unrelated"), new_job("child")}},
                  kNever);
  w.settle();
  w.await(worker, 0, std::get<Added>(adder.answers.at(add).value()).ids.at(1));
  w.advance(3s);
  REQUIRE(topics_started(worker) == StartedTopics{"parent", "child"});
  w.finish(worker, 1);
  w.finish(worker, 0);
  REQUIRE(w.until([&] { return worker.started.size() == 3; }));
  CHECK(worker.started.back().job->from.node == next.id());
}

}  // namespace
}  // namespace headrace
