#include "headrace/limits/fields.h"
#include "tests/unit/calendar/times.h"

namespace headrace::calendar {
namespace {

using Catch::Contains;

std::string refusal_of(const std::vector<std::string>& when) {
  const auto calendar = Calendar::parse(when, utc());
  if (calendar) return "accepted";
  CHECK(calendar.error().code == Code::kInvalid);
  return calendar.error().message;
}

TEST_CASE("A cron line names its times") {
  static constexpr Firings kRows[] = {
      {"0 3 * * *", "2027-01-01T03:00 2027-01-02T03:00"},
      {" \t0  3 ? JAN\tMon\r\n", "2027-01-04T03:00 2027-01-11T03:00"},
      {"*/40 * * * * *", "2027-01-01T00:00:40 2027-01-01T00:01 2027-01-01T00:01:40"},
      {"5/50 * * * *", "2027-01-01T00:05 2027-01-01T00:55 2027-01-01T01:05"},
      {"1-30/20,7 * * * *", "2027-01-01T00:01 2027-01-01T00:07 2027-01-01T00:21 2027-01-01T01:01"},
      {"*/60 */24 * * *", "2027-01-02T00:00 2027-01-03T00:00"},
      {"0 0 1 march,September ?", "2027-03-01T00:00 2027-09-01T00:00"},
      {"0 0 * * 7", "2027-01-03T00:00 2027-01-10T00:00"},
      {"0 0 * * saturday-sun", "2027-01-02T00:00 2027-01-03T00:00 2027-01-09T00:00"},
      {"0 0 L * *", "2027-01-31T00:00 2027-02-28T00:00"},
      {"0 0 * * friL", "2027-01-29T00:00 2027-02-26T00:00"},
      {"0 0 * * mon#2,5L", "2027-01-11T00:00 2027-01-29T00:00 2027-02-08T00:00"},
      {"0 0 29 2 *", "2028-02-29T00:00 2032-02-29T00:00"},
      {"0 0 29 2 *", "2104-02-29T00:00", "", "2096-03-01T00:00"},
      {"0 0 * 2 sun#5", "2088-02-29T00:00 2128-02-29T00:00", "", "2088-01-01T00:00"},
      {"@yearly", "2028-01-01T00:00"},
      {"@ANNUALLY", "2028-01-01T00:00"},
      {"@monthly", "2027-02-01T00:00"},
      {"@weekly", "2027-01-03T00:00"},
      {"@daily", "2027-01-02T00:00"},
      {"@midnight", "2027-01-02T00:00"},
      {"@hourly", "2027-01-01T01:00"},
  };
  for (const auto& row : kRows) check_firings(row);
}

TEST_CASE("Either field of days is enough, unless one begins with a star") {
  check_firings({"0 0 6 * mon", "2027-01-04T00:00 2027-01-06T00:00 2027-01-11T00:00"});
  check_firings({"0 0 30 2 mon", "2027-02-01T00:00"});
  check_firings({"0 0 1-31/2 * mon", "2027-01-03T00:00 2027-01-04T00:00"});
  check_firings({"0 0 */2 * mon", "2027-01-11T00:00 2027-01-25T00:00"});
}

TEST_CASE("Words name times as cron lines do") {
  static constexpr Firings kRows[] = {
      {"hourly :15", "2027-01-01T00:15 2027-01-01T01:15"},
      {"hourly at 15", "2027-01-01T00:15"},
      {"hourly :15:30", "2027-01-01T00:15:30"},
      {"daily", "2027-01-02T00:00"},
      {"Daily at 3:00:05", "2027-01-01T03:00:05 2027-01-02T03:00:05"},
      {"weekly mon 03:00", "2027-01-04T03:00 2027-01-11T03:00"},
      {"weekly at 03:00 on Monday,sat", "2027-01-02T03:00 2027-01-04T03:00"},
      {"weekly tue", "2027-01-05T00:00"},
      {"monthly 15 03:00", "2027-01-15T03:00 2027-02-15T03:00"},
      {"monthly 31", "2027-01-31T00:00 2027-03-31T00:00"},
      {"monthly on last at 03:00", "2027-01-31T03:00 2027-02-28T03:00"},
      {"yearly 03-01 03:00", "2027-03-01T03:00 2028-03-01T03:00"},
      {"yearly mar 1 03:00", "2027-03-01T03:00"},
      {"yearly feb last", "2027-02-28T00:00 2028-02-29T00:00"},
      {"yearly 02-29", "2028-02-29T00:00"},
      {"every 5m", "2027-01-01T00:05 2027-01-01T00:10"},
      {"@EVERY 1h 30 min", "2027-01-01T01:30"},
  };
  for (const auto& row : kRows) check_firings(row);
}

TEST_CASE("One time fires once, by its offset or else in the zone") {
  static constexpr Firings kRows[] = {
      {"at 2027-01-01T09:00:00.25+01:00", "2027-01-01T08:00:00.250000 none", "Asia/Tokyo"},
      {"at 2027-01-01 09:00", "2027-01-01T08:00 none", "Europe/Berlin"},
      {"at 2027-01-01 09:00:30,25 +01:00:30", "2027-01-01T08:00:00.250000 none", "Asia/Tokyo"},
      {"2027-01-01 9:00:00.123456789", "2027-01-01T09:00:00.123456"},
      {"2027-01-01 at 09:00 -0330", "2027-01-01T12:30"},
      {"2027-01-01T09:00+02", "2027-01-01T07:00"},
      {"2027-01-01t09:00Z", "2027-01-01T09:00", "Europe/Berlin"},
      {"2027-01-01 09:00 UTC", "2027-01-01T09:00", "Europe/Berlin"},
      {"2027-07-01", "2027-06-30T22:00", "Europe/Berlin"},
      {"at 1969-12-31 23:59", "none"},
      {"at 9999-12-31 23:59:59.999999", "9999-12-31T23:59:59.999999 none"},
  };
  for (const auto& row : kRows) check_firings(row);
}

TEST_CASE("A refusal says the text and its cause") {
  static constexpr std::pair<const char*, const char*> kRows[] = {
      {"", "0 3 * * *"},
      {"tomorrow", "every 5m"},
      {"@fortnightly", "@daily"},
      {"@reboot", "@reboot is not supported"},
      {"0 3 * *", "not 4"},
      {"0 0 3 * * * 2027", "a year or a command"},
      {"CRON_TZ=UTC 0 3 * * *", "`tz` option"},
      {"60 * * * * *", "second '60' is out of range: give 0 to 59"},
      {"60 * * * *", "minute '60'"},
      {"4294967296 * * * *", "out of range"},
      {"* 24 * * *", "hour '24'"},
      {"* * 0 * *", "day of month '0'"},
      {"* * 32 * *", "day of month '32'"},
      {"* * * 13 *", "month '13'"},
      {"* * * ju *", "month 'ju'"},
      {"* * * * 8", "day of week '8'"},
      {"* * * * L", "friL"},
      {"* * * * mon#0", "1 to 5"},
      {"* * * * mon#6", "1 to 5"},
      {"1,,2 * * * *", "'1,,2' lacks a value"},
      {"-1 * * * *", "lacks a value"},
      {"*/0 * * * *", "step of 1 or more"},
      {"*/61 * * * *", "every 90m"},
      {"0 22-2 * * *", "backwards"},
      {"H * * * *", "jitter"},
      {"H(0-5) * * * *", "jitter"},
      {"0 0 15W * *", "nearest weekday"},
      {"0 0 LW * *", "nearest weekday"},
      {"0 0 L-3 * *", "counts from L"},
      {"0 0 30 2 *", "never fire"},
      {"0 0 31 apr,jun ?", "never fire"},
      {"0 0 */31 * mon#2", "never fire"},
      {"yearly 02-30", "never fire"},
      {"yearly 03", "yearly 03-01 03:00"},
      {"monthly 03:00", "monthly 15 03:00"},
      {"weekly 1 03:00", "name of a day"},
      {"daily 24:00", "hour '24'"},
      {"daily 3", "daily 03:00"},
      {"daily at", "daily 03:00"},
      {"daily 03:00 04:00", "daily 03:00"},
      {"daily 3:00:00:00", "daily 03:00"},
      {"hourly 03:15", "hourly :15"},
      {"midnight 03:00", "daily 03:00"},
      {"every", "invalid duration"},
      {"every -5m", "invalid duration"},
      {"every 0", "at least 10ms"},
      {"at 03:00", "year-month-day"},
      {"at 2027-02-29 09:00", "does not exist"},
      {"2027-13-01", "does not exist"},
      {"at 2027-01-01 24:00", "time of day"},
      {"at 2027-01-01 23:59:60", "time of day"},
      {"at 2027-01-01 09:00 Europe/Berlin", "`tz` option"},
      {"at 2027-01-01 09:00+24:00", "offset"},
      {"at 0000-12-31", "1 to 9999"},
      {"at 9999-12-31 23:00-01:00", "1 to 9999"},
  };
  for (const auto& row : kRows) {
    const std::string when = row.first;
    CHECK_THAT(refusal_of({"@daily", when}), Contains("'" + when + "'") && Contains(row.second));
  }
}

TEST_CASE("The texts of a calendar have limits") {
  CHECK_THAT(refusal_of({}), Contains("not 0"));
  std::vector<std::string> many(limits::kScheduleWhens, "@daily");
  CHECK(refusal_of(many) == "accepted");
  many.emplace_back("@daily");
  CHECK_THAT(refusal_of(many), Contains("not " + std::to_string(many.size())));

  std::string longest = "@daily";
  longest.resize(limits::kWhenBytes, ' ');
  CHECK(refusal_of({longest}) == "accepted");
  CHECK_THAT(refusal_of({longest + " "}), Contains("bytes"));

  CHECK(refusal_of({"every 10ms"}) == "accepted");
  CHECK_THAT(refusal_of({"every 9ms"}), Contains("at least"));
}

}  // namespace
}  // namespace headrace::calendar
