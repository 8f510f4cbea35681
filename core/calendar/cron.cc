#include "core/calendar/cron.h"

#include <bit>

namespace headrace::calendar {
namespace {

namespace chrono = std::chrono;

// The longest time until a date falls on the same weekday again: February 29, across a century.
constexpr chrono::years kLongestWait{40};
constexpr unsigned kNoBit = 64;

unsigned first_bit(std::uint64_t set, unsigned from) {
  return static_cast<unsigned>(std::countr_zero(set >> from << from));
}

bool has_bit(std::uint64_t set, unsigned bit) { return (set >> bit & 1) != 0; }

std::uint64_t days_in(const Cron& cron, chrono::year_month month) {
  const auto length = static_cast<unsigned>((month / chrono::last).day());
  const auto first = chrono::weekday{chrono::local_days{month / 1}}.c_encoding();
  const auto week_from = [&](unsigned week, unsigned day) {
    const auto set = cron.weekdays >> 7 * week & 0x7f;
    return ((set | set << 7) >> (first + day - 1) % 7 & 0x7f) << day;
  };
  auto by_weekday = week_from(Cron::kLastWeek, length - 6);
  for (unsigned week = 0; week < Cron::kLastWeek; ++week)
    by_weekday |= week_from(week, 1 + 7 * week);
  const auto by_date = cron.days | std::uint64_t{has_bit(cron.days, Cron::kLastDay)} << length;
  const auto all = ((std::uint64_t{1} << length) - 1) << 1;
  return all & (cron.either_day ? by_date | by_weekday : by_date & by_weekday);
}

std::optional<chrono::local_days> first_day(const Cron& cron, chrono::local_days from) {
  const chrono::year_month_day date{from};
  auto month = static_cast<unsigned>(date.month());
  auto day = static_cast<unsigned>(date.day());
  for (auto year = date.year(); year <= date.year() + kLongestWait; ++year, month = 1) {
    for (; month <= 12; ++month, day = 1) {
      if (!has_bit(cron.months, month)) continue;
      const auto in = year / chrono::month{month};
      const auto found = first_bit(days_in(cron, in), day);
      if (found != kNoBit) return chrono::local_days{in / chrono::day{found}};
    }
  }
  return {};
}

std::optional<chrono::seconds> first_time_of_day(const Cron& cron, chrono::seconds from) {
  const auto count = static_cast<unsigned>(from.count());
  const unsigned hour = count / 3600, minute = count / 60 % 60, second = count % 60;
  const auto time = [](unsigned h, unsigned m, unsigned s) {
    return chrono::seconds{h * 3600 + m * 60 + s};
  };
  if (has_bit(cron.hours, hour)) {
    if (const auto s = first_bit(cron.seconds, second);
        s != kNoBit && has_bit(cron.minutes, minute))
      return time(hour, minute, s);
    if (const auto m = first_bit(cron.minutes, minute + 1); m != kNoBit)
      return time(hour, m, first_bit(cron.seconds, 0));
  }
  if (const auto h = first_bit(cron.hours, hour + 1); h != kNoBit)
    return time(h, first_bit(cron.minutes, 0), first_bit(cron.seconds, 0));
  return {};
}

}  // namespace

std::optional<chrono::local_seconds> Cron::first_from(chrono::local_seconds from) const {
  const auto today = chrono::floor<chrono::days>(from);
  const auto still_today = first_time_of_day(*this, from - today);
  const auto day = first_day(*this, still_today ? today : today + chrono::days{1});
  if (!day) return {};
  return *day + *(day == today ? still_today : first_time_of_day(*this, {}));
}

}  // namespace headrace::calendar
