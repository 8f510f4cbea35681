// Results, payloads and answers on a link of 2 Mbit/s.
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

struct SlowWorld : JobWorld {
  explicit SlowWorld(bool as_leaf) : far(as_leaf ? add_leaf(2) : add(2, false)) {
    far.peer->add_consumer(now, {*TopicPattern::parse("work.>"), 200, Marks{200, 100}});
    meet();
  }

  void slow_down() {
    rate = 250'000;
    seen.clear();
  }
  // How often a transfer of this size fits into all messages since slow_down().
  double copies_of(std::size_t bytes) const {
    std::size_t sum = 0;
    for (const auto& [to, message] : seen) sum += message.size();
    return static_cast<double>(sum) / static_cast<double>(bytes);
  }
  const Result<Answer>& ask_far(call::Any question, Millis timeout, bool from_progress = false) {
    const auto number = next_call();
    far.peer->ask(now, number, std::move(question),
                  from_progress ? Deadline::from_progress(now.mono, timeout) : now.mono + timeout);
    for (int step = 0; step < 2'000 && !far.answers.contains(number); ++step) advance(100ms);
    return far.answers.at(number);
  }
  static JobEnd result_of(std::size_t bytes) {
    JobEnd end;
    wire::Writer(end.result).bin(Bytes(bytes, 'r'));
    return end;
  }
  static NewJob job_of(std::size_t bytes, const std::string& topic = "other") {
    NewJob job = new_job(topic);
    job.payload.resize(bytes);
    return job;
  }

  TestPeer& far;
};

TEST_CASE("Results of any size cross a slow link once, without a warning") {
  const auto [count, bytes] =
      GENERATE(table<std::size_t, std::size_t>({{150, 3'000}, {8, 500'000}, {2, 5'000'000}}));
  SlowWorld w(GENERATE(false, true));
  w.add_jobs(count, new_job("work.a"));
  w.slow_down();
  w.far.notes.clear();
  for (std::size_t i = 0; i < count; ++i) w.finish(w.far, i, SlowWorld::result_of(bytes));
  REQUIRE(w.until([&] { return w.far.peer->idle(); }));
  CHECK(w.copies_of(count * bytes) < 1.1);
  CHECK(w.count(JobState::kSucceeded) == count);
  CHECK(w.far.notes == std::vector<std::string>{});
}

TEST_CASE("A result that a slow link has lost is repeated") {
  SlowWorld w(true);
  w.add_jobs(1, new_job("work.a"));
  w.slow_down();
  unsigned pieces = 0;
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kBlob && ++pieces == 3;
  };
  w.finish(w.far, 0, SlowWorld::result_of(2'000'000));
  REQUIRE(w.until([&] { return w.far.peer->idle(); }));
  CHECK(w.copies_of(2'000'000) == Approx(2).margin(0.1));
}

TEST_CASE("A forwarded add crosses a slow link once, and only a user's timeout ends it early") {
  const bool from_progress = GENERATE(false, true);
  SlowWorld w(GENERATE(false, true));
  w.slow_down();
  const auto& answer =
      w.ask_far(call::AddJobs{false, {SlowWorld::job_of(3'000'000)}}, 5s, from_progress);
  CHECK(answer.has_value() == from_progress);
  CHECK(w.copies_of(3'000'000) < 1.1);
}

TEST_CASE("A deadline from progress allows for the time until the first receipt") {
  SlowWorld w(GENERATE(false, true));
  w.slow_down();
  const std::size_t bytes = GENERATE(200'000U, 1'000'000U);
  CHECK(w.ask_far(call::AddJobs{false, {SlowWorld::job_of(bytes)}}, 100ms, true));
  CHECK(w.copies_of(bytes) < 1.1);
}

TEST_CASE("A program that repeats an add after each timeout does not fill a slow link") {
  SlowWorld w(true);
  w.slow_down();
  const call::AddJobs add{false, {SlowWorld::job_of(5'000'000)}};
  for (int i = 0; i < 5; ++i) CHECK_FALSE(w.ask_far(add, 3s));
  CHECK(w.copies_of(5'000'000) < 1.1);
}

TEST_CASE("Copies of an add that the owner ignores are no progress") {
  SlowWorld w(true);
  w.slow_down();
  w.owner.disk_stands_still = true;
  const call::AddJobs add{false, {SlowWorld::job_of(1'000'000)}};
  CHECK(w.ask_far(add, 5s, true).error().code == Code::kOutcomeUnknown);
}

TEST_CASE("A large result reaches a program that waits in short rounds") {
  SlowWorld w(GENERATE(false, true));
  const JobId id = w.add_jobs(1, new_job("work.a")).at(0);
  w.finish(w.far, 0, SlowWorld::result_of(3'000'000));
  w.slow_down();
  int rounds = 1;
  while (!w.ask_far(call::WaitJob{id}, 1s)) REQUIRE(++rounds < 20);
  CHECK(w.copies_of(3'000'000) < 1.1);
}

TEST_CASE("A client hears that its add advances between its node and the owner") {
  SlowWorld w(false);
  w.slow_down();
  w.rate = 100'000;
  w.far.peer->ask(w.now, w.next_call(), call::AddJobs{false, {SlowWorld::job_of(3'000'000)}},
                  kNever);
  NewJob job = new_job();
  job.id = JobId::from_halves(7, 7);
  call::Any add = call::AddJobs{false, {job}};
  Bytes message;
  call::encode(message, 1, add, false, {});
  w.ask(w.far, message);
  w.advance(15s);
  const auto replies = w.ask(w.far, message);
  REQUIRE(replies.size() == 1);
  wire::Reader in(replies.front());
  in.array(4);
  REQUIRE(in.u64() == wire::number(wire::Kind::kWaitCause));
  wire::WaitCause cause;
  CHECK((decode(in, cause) && cause.advances));
}

TEST_CASE_METHOD(TravelWorld,
                 "A moving job is not sent again while its new owner looks up its ID") {
  share();
  owner.reads_stand_still = true;
  add_at(other);
  advance(5s);
  owner.reads_stand_still = false;
  settle();
  CHECK(unfinished(owner) == 1);
  CHECK(unfinished(other) == 0);
  const auto is_rows = [](const auto& one) { return kind_of(one.second) == outbox::Rows::kKind; };
  CHECK(std::ranges::count_if(seen, is_rows) == 1);
}

TEST_CASE_METHOD(TravelWorld, "A search for a job waits for an owner whose large answer is slow") {
  share();
  NewJob job = new_job();
  job.id = JobId::from_halves(7, 7);
  const JobId id = add_at(owner, job);
  TestPeer& runner = worker(1);
  REQUIRE(until([&] { return runner.started.size() == 1; }));
  finish(runner, 0, SlowWorld::result_of(200'000));
  rate = 20'000;
  CHECK(call_at(other, call::GetJob{id}));
}

TEST_CASE("The large jobs of two queues do not displace each other from a slow link") {
  JobWorld w;
  w.set({{"topics", "b"}}, "second");
  TestPeer& worker = w.worker(1, Marks{1, 0});
  w.rate = 100'000;
  for (const char* topic : {"a", "b"}) w.add_jobs(2, SlowWorld::job_of(600'000, topic));
  for (std::size_t i = 0; i < 4; w.finish(worker, i++))
    REQUIRE(w.until([&] { return worker.started.size() > i; }));
}

}  // namespace
}  // namespace headrace
