// Finished jobs follow an owner that retires, and unique keys stay in force through a hand-over.
#include "core/settings/retirement_record.h"
#include "core/value/value_codec.h"
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

struct Retirement : SetWorld {
  TestPeer& runner = worker();

  JobId finish_job(const JobEnd& end, NewJob job = new_job()) {
    const JobId id = add_at(host, std::move(job));
    REQUIRE(until([&] { return !runner.started.empty() && runner.started.back().job->id == id; }));
    finish(runner, runner.started.size() - 1, end);
    REQUIRE(until([&] { return is_terminal(info(id).state); }));
    return id;
  }
  JobId succeed(const Bytes& result) {
    JobEnd end;
    end.result = encode(Value(Blob{result}), limits::kResultBytes).value();
    NewJob job = new_job();
    job.payload = Bytes(2000, 'p');
    return finish_job(end, job);
  }
  JobId give_up() { return finish_job({JobEnd::Kind::kCancel, {}, "no such account", {}}); }
  void hand_over(bool retire) {
    const call::HandOver call{call::HandOver::Step::kGo, other.id().hex(), retire};
    REQUIRE(until([&] { return headway(host, call)->awaited.empty(); }));
  }
  Result<JobInfo> at_successor(const JobId& id) { return call_at(other, call::GetJob{id}); }
  bool has_warned(const std::string& words) const {
    return std::ranges::any_of(
        host.notes, [&](const std::string& note) { return note.find(words) != std::string::npos; });
  }
};

TEST_CASE_METHOD(Retirement, "The successor has the results and errors for their remaining time") {
  TravelWorld::set({{"keep", "60s"}});
  const Bytes large = Bytes(1'500'000, 'r') + "end";
  const JobId small_job = succeed("small"), large_job = succeed(large), failed = give_up();
  const JobInfo before = info(small_job);
  advance(Millis{30'000});
  if (GENERATE(false, true)) {
    pass_transfers(0);
    for (int i = 0; i < 20; ++i) {
      headway(host, call::HandOver{call::HandOver::Step::kGo, other.id().hex(), true}).value();
      advance(Millis{50});
    }
    loses = {};
    start_again(host);
  }
  hand_over(true);
  host.cut = true;
  if (GENERATE(false, true)) start_again(other);
  const JobInfo after = at_successor(small_job).value();
  CHECK(after.owner == other.id());
  CHECK(after.result == before.result);
  CHECK(after.finished == before.finished);
  CHECK(after.worker == before.worker);
  CHECK((at_successor(large_job).value().result == Value(Blob{large})));
  const JobInfo failure = at_successor(failed).value();
  CHECK(failure.error == "no such account");
  const call::ChangeJobs retry{other.id(), call::ChangeJobs::How::kRetry, {failure.number}};
  CHECK(call_at(other, retry).value().count == 1);
  CHECK(!has_warned("retiring loses"));
  advance(Millis{31'000});
  CHECK(!at_successor(small_job));
}

TEST_CASE_METHOD(Retirement, "A successor without room gets the failures and the newest results") {
  const JobId failed = give_up();
  std::vector<JobId> ids;
  while (ids.size() < 5) ids.push_back(succeed(Bytes(100'000, 'r')));
  other.peer->set_room(true, 500'000);
  hand_over(true);
  CHECK(has_warned("retiring loses 3 finished jobs, because node node-2 has disk space only"));
  const auto records = call_at(other, call::ReadSettings{retirement_record_of(host.id())}).value();
  CHECK(lost_results_in(records.at(0).value) == 3);
  CHECK(at_successor(failed).value().owner == other.id());
  for (std::size_t i = 0; i < ids.size(); ++i)
    CHECK((at_successor(ids[i]).value_or(JobInfo{}).owner == other.id()) == (i >= 3));
}

TEST_CASE_METHOD(Retirement, "A hand-over without a retirement leaves the results where they are") {
  const JobId id = succeed("small");
  hand_over(false);
  CHECK(at_successor(id).value().owner == host.id());
}

TEST_CASE_METHOD(Retirement, "The unique key of a finished job follows a hand-over") {
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  job.extras.edit().unique_for = std::chrono::hours{1};
  const JobId holder = finish_job({}, job);
  add_at(host, NewJob{.topic = "work", .not_before = now.wall + std::chrono::hours{1}});
  hand_over(GENERATE(false, true));
  CHECK(add_at(other, job) == holder);
}

TEST_CASE("A node heeds the unique keys of the jobs that it has handed over") {
  TravelWorld w;
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  const bool has_window = GENERATE(false, true);
  if (has_window) job.extras.edit().unique_for = std::chrono::hours{1};
  if (has_window) job.extras.edit().unique_after = UniqueAfter::kAny;
  const JobId holder = w.add_at(w.owner, job);
  const call::HandOver hand_over{call::HandOver::Step::kGo};
  REQUIRE(w.until([&] { return w.headway(w.owner, hand_over)->awaited.empty(); }));
  w.start_again(w.owner);
  CHECK(w.add_at(w.owner, job) == holder);
  w.run(w.worker(), 1);
  CHECK((w.add_at(w.owner, job) == holder) == has_window);
  w.start_again(w.owner);
  CHECK(w.owner.peer->store()->job_transfer->where().asked_owners().empty());
}

TEST_CASE("A node heeds a handed-over key that has moved on, also after its own next hand-over") {
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  const auto hand_over = [&](TestPeer& from, const TestPeer& to) {
    const call::HandOver go{call::HandOver::Step::kGo, to.id().hex()};
    REQUIRE(w.until([&] { return w.headway(from, go)->awaited.empty(); }));
    w.headway(from, call::HandOver{call::HandOver::Step::kStay}).value();
  };
  const auto job_with_key = [](const char* key) {
    NewJob job = new_job();
    job.extras.edit().unique = key;
    return job;
  };
  const JobId holder = w.add_at(w.owner, job_with_key("once"));
  hand_over(w.owner, w.other);
  w.owner.cut = true;
  hand_over(w.other, third);
  const bool returns = GENERATE(false, true);
  if (returns) hand_over(third, w.other);  // The two heirs now name each other.
  w.owner.cut = false;
  hand_over(w.owner, w.other);
  if (GENERATE(false, true)) w.start_again(w.owner);
  CHECK(w.add_at(w.owner, job_with_key("once")) == holder);
  CHECK(w.add_at(w.owner, job_with_key("new")) != holder);
}

TEST_CASE("An unfinished job holds its key after the window, through a hand-over and restarts") {
  TravelWorld w;
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  job.extras.edit().unique_for = std::chrono::seconds{30};
  const JobId holder = w.add_at(w.owner, job);
  if (GENERATE(false, true)) w.advance(Millis{40'000});
  w.start_again(w.owner);
  CHECK(w.add_at(w.owner, job) == holder);
  const call::HandOver hand_over{call::HandOver::Step::kGo};
  REQUIRE(w.until([&] { return w.headway(w.owner, hand_over)->awaited.empty(); }));
  w.advance(Millis{40'000});
  w.start_again(w.other);
  w.start_again(w.owner);
  CHECK(w.add_at(w.other, job) == holder);
  CHECK(w.add_at(w.owner, job) == holder);
  w.run(w.worker(), 1);
  CHECK(w.add_at(w.other, job) != holder);
}

TEST_CASE("Only a success at the successor keeps a handed-over key with a window") {
  TravelWorld w;
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  job.extras.edit().unique_for = std::chrono::minutes{10};
  const JobId holder = w.add_at(w.owner, job);
  const call::HandOver hand_over{call::HandOver::Step::kGo};
  REQUIRE(w.until([&] { return w.headway(w.owner, hand_over)->awaited.empty(); }));
  w.start_again(w.other);
  w.start_again(w.owner);
  w.advance(Millis{70'000});  // The node has asked by now whether its successor still has keys.
  CHECK(w.add_at(w.owner, job) == holder);

  const bool succeeds = GENERATE(false, true);
  TestPeer& worker = w.worker();
  REQUIRE(w.until([&] { return !worker.started.empty(); }));
  w.finish(worker, 0, succeeds ? JobEnd{} : JobEnd{JobEnd::Kind::kCancel, {}, "no account", {}});
  w.advance(Millis{70'000});
  CHECK((w.add_at(w.owner, job) == holder) == succeeds);
  CHECK(w.owner.peer->store()->job_transfer->where().asked_owners().empty() == !succeeds);
}

TEST_CASE("A key with a window stays in force when the successor retires or has the key too") {
  SetWorld w;
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  job.extras.edit().unique_for = std::chrono::minutes{10};
  const auto hand_over = [&](TestPeer& from, TestPeer& to, bool retire) {
    const call::HandOver call{call::HandOver::Step::kGo, to.id().hex(), retire};
    REQUIRE(w.until([&] { return w.headway(from, call)->awaited.empty(); }));
  };
  const bool retires = GENERATE(false, true);
  const JobId handed = w.add_at(w.host, job);
  JobId holder = retires ? handed : w.add_at(w.other, job);
  hand_over(w.host, w.other, false);
  w.start_again(w.host);
  if (retires) {
    w.run(w.worker(), 1);
    TestPeer& third = w.node(true);
    w.advance(Millis{3000});
    const bool third_has_key = GENERATE(false, true);
    if (third_has_key) holder = w.add_at(third, job);
    hand_over(w.other, third, true);
  } else {
    w.start_again(w.other);
  }
  w.advance(Millis{130'000});
  CHECK(w.add_at(w.host, job) == holder);
}

TEST_CASE("An add that exceeds the free space is refused, even if one of its jobs is a repeat") {
  TravelWorld w;
  NewJob known = new_job(), large = new_job();
  known.id = JobId::from_halves(5, 5);
  large.payload = Bytes(600'000, 'p');
  w.add_at(w.owner, known);
  w.owner.peer->set_room(true, 500'000);
  CHECK(w.call_at(w.owner, call::AddJobs{true, {known, large}}).error().code == Code::kFull);
  CHECK(w.unfinished(w.owner) == 1);
}

}  // namespace
}  // namespace headrace
