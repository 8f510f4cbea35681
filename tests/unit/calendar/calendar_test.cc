#include "tests/unit/calendar/times.h"

namespace headrace::calendar {
namespace {

// Berlin goes from 02:00 to 03:00 at 01:00 UTC on 2027-03-28, and back at 01:00 UTC on 2027-10-31.
constexpr const char* kBerlin = "Europe/Berlin";
constexpr const char* kSpring = "2027-03-28T00:00";
constexpr const char* kAutumn = "2027-10-30T23:45";

TEST_CASE("An hour that does not exist fires at its end, once") {
  check_firings({"daily 02:30", "2027-03-28T01:00 2027-03-29T00:30", kBerlin, kSpring});
  check_firings({"*/20 2,3 * * *", "2027-03-28T01:00 2027-03-28T01:20", kBerlin, kSpring});
  check_firings({"* * 2 * * *", "2027-03-28T01:00 2027-03-29T00:00", kBerlin, kSpring});
  check_firings({"at 2027-03-28 02:30:00.5", "2027-03-28T01:00 none", kBerlin, kSpring});
}

TEST_CASE("An hour that comes twice fires in the first") {
  check_firings({"daily 02:30", "2027-10-31T00:30 2027-11-01T01:30", kBerlin, kAutumn});
  check_firings({"daily 02:30", "2027-11-01T01:30", kBerlin, "2027-10-31T01:10"});
  check_firings(
      {"0,30 2-3 * * *", "2027-10-31T00:00 2027-10-31T00:30 2027-10-31T02:00", kBerlin, kAutumn});
  check_firings({"at 2027-10-31 02:30", "2027-10-31T00:30 none", kBerlin, kAutumn});
}

TEST_CASE("Intervals and lines that name no hour go on in real time") {
  check_firings({"hourly :30", "2027-03-28T00:30 2027-03-28T01:30", kBerlin, kSpring});
  check_firings(
      {"hourly :30", "2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30", kBerlin, kAutumn});
  check_firings({"30 */2 * * *", "2027-03-28T02:30", kBerlin, kSpring});
  check_firings({"30 */2 * * *", "2027-10-31T00:30 2027-10-31T01:30", kBerlin, kAutumn});
  check_firings({"every 1d", "2027-10-31T00:00 2027-11-01T00:00", kBerlin, kAutumn});
}

TEST_CASE("A day that was left out fires at its end") {
  // Samoa went from the 29th to the 31st of December at 10:00 UTC on the 30th.
  check_firings({"daily 03:00", "2011-12-29T13:00 2011-12-30T10:00 2011-12-30T13:00",
                 "Pacific/Apia", "2011-12-29T00:00"});
}

TEST_CASE("An interval counts from its anchor, in both directions") {
  const auto anchor = time_of("2027-01-01T00:00:01.000007");
  const auto calendar = Calendar::parse({"every 7m"}, utc(), anchor).value();
  CHECK(text_of(calendar.next(anchor)) == "2027-01-01T00:07:01.000007");
  CHECK(calendar.next(anchor - Micros{1}) == anchor);
  CHECK(calendar.previous(anchor) == anchor);
  const auto long_before = anchor - std::chrono::minutes{7 * 10'000'000};
  CHECK(calendar.next(long_before - Micros{1}) == long_before);
  CHECK(calendar.previous(long_before + Micros{1}) == long_before);
}

TEST_CASE("Several texts give each of their times once, in order") {
  const auto calendar =
      Calendar::parse({"daily 12:00", "every 12h", "at 2027-01-01 13:00"}, nullptr).value();
  auto time = time_of("2027-01-01T00:00");
  for (const std::string due : {"2027-01-01T12:00", "2027-01-01T13:00", "2027-01-02T00:00"}) {
    const auto before = std::exchange(time, calendar.next(time).value());
    CHECK(text_of(time) == due);
    CHECK(calendar.previous(time - Micros{1}) == before);
  }
}

TEST_CASE("Any time may be asked about, and answers are of the years 1 to 9999") {
  const auto first = time_of("0001-01-01T00:00"), last = time_of("9999-12-31T23:59:59.999999");
  for (const auto* when :
       {"* * * * * *", "0 0 29 2 *", "0 * 29 2 *", "every 10ms", "every 36525d", "2027-01-01"}) {
    for (const auto* zone : {"", kBerlin, "Pacific/Kiritimati", "America/Adak"}) {
      for (const auto anchor : {WallTime::min(), WallTime::max()}) {
        CAPTURE(when, zone);
        const auto calendar =
            Calendar::parse({when}, runtime::find_zone(zone).value(), anchor).value();
        CHECK((calendar.next(WallTime::min()) >= first && !calendar.next(WallTime::max())));
        CHECK((calendar.previous(WallTime::max()).value() <= last &&
               !calendar.previous(WallTime::min())));
      }
    }
  }
  CHECK(calendar_of("@yearly").next(WallTime::min()) == first);
  CHECK(text_of(calendar_of("0 0 29 2 *").previous(WallTime::max())) == "9996-02-29T00:00");
  check_firings({"@yearly", "9999-01-01T00:00 none", "", "9998-06-01T00:00"});
  check_firings(
      {"* * * * * *", "1969-12-31T23:59:59 1970-01-01T00:00", "", "1969-12-31T23:59:58.5"});
}

}  // namespace
}  // namespace headrace::calendar
