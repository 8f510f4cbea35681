// What people bring along from Debian's cron, from Quartz and from everyday names of offsets.
#include "tests/unit/calendar/times.h"

namespace headrace::calendar {
namespace {

using Catch::Contains;

// Berlin goes back from 03:00 to 02:00 at 01:00 UTC on 2027-10-31.
TEST_CASE("A periodic line does not pause in the hour that occurs twice") {
  const auto check = [](const char* when, const char* times) {
    check_firings({when, times, "Europe/Berlin", "2027-10-30T23:45"});
  };
  for (const auto* hourly : {"0 0 0/1 * * ?", "0 0-23 * * *"})
    check(hourly, "2027-10-31T00:00 2027-10-31T01:00 2027-10-31T02:00");
  for (const auto* half_hourly : {"*/30 0-6 * * *", "0 0/30 2-3 * * ?"}) {
    check(half_hourly,
          "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T01:00 2027-10-31T01:30 2027-10-31T02:00");
  }
  check("*/30 30 2 * * *", "2027-10-31T00:30 2027-10-31T00:30:30 2027-11-01T01:30");
}

TEST_CASE("Weekday numbers beside a question mark are noticed") {
  for (const auto* when : {"0 0 9 ? * 2-6", "0 9 ? * mon,7", "0 0 9 ? * 6L", "0 0 9 ? * 6#3"})
    CHECK_THAT(calendar_of(when).warning(), Contains(when) && Contains("Quartz"));
  for (const auto* when : {"0 0 9 * * 2-6", "0 0 9 ? * mon-fri", "0 0 9 ? * fri#3", "0 0 9 ? * */2",
                           "0 0 9 1 * ?", "every 5m"})
    CHECK(calendar_of(when).warning().empty());
}

TEST_CASE("The zone that is suggested for an offset has that offset") {
  const auto [given, suggested, hours] =
      GENERATE(table<std::string, std::string, int>({{"GMT+3", "Etc/GMT-3", 3},
                                                     {"gmt-5", "Etc/GMT+5", -5},
                                                     {"UTC+10", "Etc/GMT-10", 10},
                                                     {"+03:00", "Etc/GMT-3", 3}}));
  CHECK_THAT(runtime::find_zone(given).error().message, Contains(suggested + ' '));
  CHECK(runtime::find_zone(suggested).value()->period_at({}).offset == std::chrono::hours{hours});
  CHECK_THAT(runtime::find_zone("GMT+13:30").error().message, !Contains("Etc/"));
}

}  // namespace
}  // namespace headrace::calendar
