// Whole Peers with schedules, on a clock of the test's.
#pragma once

#include "tests/unit/peer/peer_world.h"

namespace headrace {

using namespace std::chrono_literals;
using ScheduleHow = call::ChangeSchedule::How;

struct ScheduleWorld : PeerWorld {
  TestPeer& home = add(1, true);

  ScheduleWorld() {
    now.wall = std::chrono::sys_days{2027y / 1 / 1};
    advance(1s);
  }
  Result<ScheduleAnswer> call_at(TestPeer& at, call::Any question) {
    const auto number = next_call();
    at.peer->ask(now_at(at), number, std::move(question), kNever);
    settle();
    REQUIRE(until([&] { return at.answers.contains(number); }));
    return at.answers.extract(number).mapped().map([](const Answer& body) {
      ScheduleAnswer answer;
      REQUIRE(call::from_body(std::get<Bytes>(body), answer));
      return answer;
    });
  }
  Result<ScheduleAnswer> change(ScheduleHow how, const std::string& name, const Declarer& by = {},
                                const ScheduleDefinition& what = {}) {
    return call_at(home, call::ChangeSchedule{
                             how, name, wire::ChangeId::from_halves(1, next_call()), by, what});
  }
  Result<ScheduleAnswer> set(ScheduleSpec spec, const std::string& name = "s",
                             const Declarer& by = {}) {
    if (!spec.job) spec.job = JobSpec{"work"};
    return change(ScheduleHow::kSet, name, by, to_definition(std::move(spec)).value());
  }
  ScheduleInfo show(TestPeer& at) {
    return call_at(at, call::ViewSchedules{"s"}).value().rows.at(0).info;
  }
  ScheduleCounts counts() { return show(home).counts; }
  void jump(Micros by) {
    home.clock_ahead += by;
    advance(1100ms);
  }
};

}  // namespace headrace
