#include "core/calendar/date_time.h"

#include <algorithm>
#include <string>

#include "core/base/utc_offset.h"
#include "core/calendar/local_time.h"
#include "core/calendar/text.h"

namespace headrace::calendar {
namespace {

namespace chrono = std::chrono;

bool take(std::string_view& text, std::string_view front) {
  if (!text.starts_with(front)) return false;
  text.remove_prefix(front.size());
  return true;
}

std::string_view take_digits(std::string_view& text, std::size_t most) {
  const auto digits = text.substr(0, std::min(most, text.find_first_not_of("0123456789")));
  text.remove_prefix(digits.size());
  return digits;
}

std::optional<unsigned> take_below(std::string_view& text, unsigned end, std::size_t digits = 2) {
  const auto taken = take_digits(text, 2);
  const auto number = whole_number(taken);
  return taken.size() >= digits && *number < end ? number : std::nullopt;
}

std::optional<chrono::year_month_day> take_date(std::string_view& text) {
  const auto year = take_digits(text, 4);
  if (year.size() != 4 || !take(text, "-")) return {};
  const auto month = take_below(text, 100, 1);
  if (!month || !take(text, "-")) return {};
  const auto day = take_below(text, 100, 1);
  if (!day) return {};
  return chrono::year{static_cast<int>(*whole_number(year))} / chrono::month{*month} /
         chrono::day{*day};
}

std::optional<Micros> take_time_of_day(std::string_view& text) {
  const auto hour = take_below(text, 24, 1);
  if (!hour || !take(text, ":")) return {};
  const auto minute = take_below(text, 60);
  if (!minute) return {};
  const Micros time = chrono::hours{*hour} + chrono::minutes{*minute};
  if (!take(text, ":")) return time;
  const auto second = take_below(text, 60);
  if (!second) return {};
  if (!take(text, ".") && !take(text, ",")) return time + chrono::seconds{*second};
  std::string micros(take_digits(text, 9));
  if (micros.empty()) return {};
  micros.resize(6, '0');
  return time + chrono::seconds{*second} + Micros{*whole_number(micros)};
}

std::optional<chrono::seconds> offset_of(std::string_view text) {
  return text == "utc" || text == " utc" ? chrono::seconds{0} : parse_utc_offset(text);
}

tl::unexpected<Error> no_time(const std::string& why) {
  return fail(
      Code::kInvalid,
      why + ": write, for example, 'at 2027-01-01 09:00' or 'at 2027-01-01T09:00:00+01:00'");
}

}  // namespace

Result<WallTime> parse_date_time(std::string_view text, const Zone& zone) {
  const auto date = take_date(text);
  if (!date) return no_time("the date is not year-month-day");
  if (!date->ok()) return no_time("that date does not exist");
  chrono::local_time<Micros> reading = chrono::local_days{*date};
  if (!text.empty()) {
    const bool apart = take(text, "t") || take(text, " at ") || take(text, " ");
    const auto time_of_day = apart ? take_time_of_day(text) : std::nullopt;
    if (!time_of_day) return no_time("the time of day is not between 00:00 and 23:59:59");
    reading += *time_of_day;
  }
  const auto offset = offset_of(text);
  if (!offset && !text.empty())
    return no_time(
        "the offset must be Z or have the form +01:00 (put a zone name in the `tz` option)");
  const auto time =
      offset ? WallTime{reading.time_since_epoch() - *offset} : first_showing(zone, reading);
  if (time < kFirstTime || time >= kEndOfTimes) return no_time("the year is not 1 to 9999 in UTC");
  return time;
}

}  // namespace headrace::calendar
