// In C++: schedules that one node declares and a client looks after.
#include <future>
#include <mutex>

#include "headrace/client.h"
#include "tests/system/node_support.h"

namespace headrace::test {

TEST_CASE("A schedule of a node without a store fires at its owner, and a client ends it") {
  const TemporaryDirectory data;
  auto owner = open_owner(data);
  auto worker = open_worker(owner);
  std::promise<std::pair<std::string, WallTime>> first;
  std::once_flag once;
  const auto consumer = must(worker.consume("work", [&](RunningJob& job) {
    std::call_once(once, [&] {
      first.set_value(
          {*job.params().get<std::string>("$schedule"), *job.params().get<WallTime>("$due")});
    });
    return JobOutcome::ok();
  }));
  const auto set = must(worker.schedules().set(
      "tick", {.when = {"every 50ms"}, .job = spec("work", {{"n", 1}}), .tz = "europe/berlin"}));
  CHECK(set.spec.tz == "Europe/Berlin");
  CHECK(set.home == owner.id());
  CHECK(set.declarer.node == worker.id());
  REQUIRE(set.next.size() == 12);
  CHECK(set.next.back() - set.next.front() == Millis{550});
  auto fired = first.get_future();
  REQUIRE(fired.wait_for(kLong) == std::future_status::ready);
  const auto [name, due] = fired.get();
  CHECK(name == "tick");
  CHECK(due.time_since_epoch() % Millis{50} == Micros{0});

  auto client = must(Client::connect({owner.endpoint()}));
  auto schedules = client.schedules();
  CHECK(must(schedules.suspend("tick")).state == ScheduleState::kSuspended);
  CHECK(must(schedules.list()).at(0).spec.job.value().params == ParamSet{{"n", 1}});
  CHECK(must(owner.jobs().get(must(schedules.run("tick")).id)).tags ==
        std::vector<std::string>{"schedule:tick"});
  CHECK(schedules.prune().error().code == Code::kForbidden);
  must(schedules.remove("tick"));
  CHECK(worker.schedules().show("tick").error().code == Code::kNotFound);
}

TEST_CASE("What cannot be a schedule is refused before any node is asked") {
  const auto refusal = [](const ScheduleSpec& given) {
    return check_schedule("s", given).error().message;
  };
  CHECK_THAT(refusal({{"@daily"}}), Catch::Contains("a job or an event"));
  CHECK_THAT(refusal({{"0 0 30 2 *"}, spec("work")}), Catch::Contains("0 0 30 2 *"));
  CHECK_THAT(refusal({{"@daily"}, spec("work"), {}, "Mars/Olympus"}),
             Catch::Contains("Mars/Olympus"));
  CHECK_THAT(refusal({{"@daily"}, JobSpec{.topic = "work", .level = Level::kMemory}}),
             Catch::Contains("level disk"));
  CHECK_THAT(refusal({{"@daily"}, {}, DurableEvent{.topic = "tick", .local = true}}),
             Catch::Contains("local"));
}

}  // namespace headrace::test
