// The bytes of what is said and stored of schedules.
#include "core/schedule/exchange.h"
#include "core/schedule/firing.h"
#include "core/schedule/record.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

constexpr WallTime micros(int count) { return WallTime{Micros{count}}; }

TEST_CASE("Schedules have the bytes of the specification") {
  const auto same = [](const char* name, const Bytes& bytes) {
    CHECK(to_hex(bytes) == to_hex(golden(name)));
  };
  const ScheduleDefinition what{{"@daily"},       "UTC",     "x",      CatchUp::kAll,
                                Overlap::kCancel, Millis{5}, micros(6)};
  const Declarer by{DeclaredBy::kFile, "f", kOne, "n", "h"};
  call::ChangeSchedule change{call::ChangeSchedule::How::kRun,
                              "s",
                              ChangeId::from_raw(kJob.raw()),
                              by,
                              what,
                              {9},
                              kTwo,
                              micros(7),
                              true};
  same("call_change_schedule", test::encoded(5, change));
  change.how = call::ChangeSchedule::How::kMove;
  change.to = kOne;
  same("call_move_schedule", test::encoded(5, change));
  same("schedule_body", call::to_bytes(schedule::Record{
                            what, by, kTwo, "t", 8, micros(7), true, {{by, micros(9), true}}}));
  same("schedule_of_tenant_body",
       call::to_bytes(
           schedule::Record{what, by, kTwo, "t", 8, micros(7), true, {}, {}, false, "c", "d"}));
  same("call_view_schedules", test::encoded(5, call::ViewSchedules{"s", true, true}));
  same("schedule_restarted_body",
       call::to_bytes(schedule::Record{what, by, kTwo, "t", 8, micros(7), false, {}, micros(9)}));
  const schedule::Mark mark{"s",
                            8,
                            micros(7),
                            Firing{micros(7), micros(8), kJob, kOne},
                            ScheduleOutcome{kJob, JobState::kSucceeded, micros(8), micros(9)},
                            {1, 2, 3, 4, 5},
                            "no",
                            {micros(7)},
                            micros(6)};
  same("marks_ask", schedule::to_message(schedule::AskMarks{2, 3}));
  same("marks_tell", schedule::to_message(schedule::TellMarks{2, {mark}, 3, 4, true, 9}));
}

TEST_CASE("The job of a time has the id of the specification") {
  CHECK(schedule::firing_id("nightly", WallTime{std::chrono::seconds{1'800'000'000}}).hex() ==
        "c5c8b0812962c401c1b6ac866d367c89");
}

}  // namespace
}  // namespace headrace::wire
