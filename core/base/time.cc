#include "headrace/time.h"

#include <cstdio>

#include "core/base/utc_offset.h"

namespace headrace {
namespace {

// Reads exactly `digits` decimal digits at `at`; -1 if they are not there.
int number(std::string_view text, std::size_t at, std::size_t digits) {
  if (at + digits > text.size()) return -1;
  int value = 0;
  for (std::size_t i = at; i < at + digits; ++i) {
    if (text[i] < '0' || text[i] > '9') return -1;
    value = value * 10 + (text[i] - '0');
  }
  return value;
}

bool has(std::string_view text, std::size_t at, char c) { return at < text.size() && text[at] == c; }

}  // namespace

std::optional<std::chrono::seconds> parse_utc_offset(std::string_view text) {
  if (has(text, 0, ' ')) text.remove_prefix(1);
  if (text == "Z" || text == "z") return std::chrono::seconds{0};
  if (!has(text, 0, '+') && !has(text, 0, '-')) return {};
  const auto offset = text.substr(1);
  const bool has_seconds = offset.size() == 8 && offset[2] == ':' && offset[5] == ':';
  const bool has_colon = has_seconds || (offset.size() == 5 && offset[2] == ':');
  if (!has_colon && offset.size() != 2 && offset.size() != 4) return {};
  const int hour = number(offset, 0, 2);
  const int minute = offset.size() == 2 ? 0 : number(offset, has_colon ? 3 : 2, 2);
  const int second = has_seconds ? number(offset, 6, 2) : 0;
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 59) return {};
  return std::chrono::seconds{(hour * 3600 + minute * 60 + second) * (text[0] == '-' ? -1 : 1)};
}

std::string format_rfc3339(WallTime time) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{time - day};
  char text[64];
  std::snprintf(text, sizeof text, "%04d-%02u-%02uT%02d:%02d:%02d.%06dZ", static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
                static_cast<int>(clock.seconds().count()), static_cast<int>(clock.subseconds().count()));
  return text;
}

Result<WallTime> parse_rfc3339(std::string_view text) {
  const auto refuse = [&] {
    return fail(Code::kInvalid, "'" + std::string(text.substr(0, 80)) +
                                    "' is not a time: expected RFC 3339, for example 2026-11-30T12:00:00Z");
  };
  const int year = number(text, 0, 4);
  const int month = number(text, 5, 2);
  const int day = number(text, 8, 2);
  const int hour = number(text, 11, 2);
  const int minute = number(text, 14, 2);
  const int second = number(text, 17, 2);
  if (year < 0 || hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 60) {
    return refuse();
  }
  if (!has(text, 4, '-') || !has(text, 7, '-') || !has(text, 13, ':') || !has(text, 16, ':')) return refuse();
  if (!has(text, 10, 'T') && !has(text, 10, 't') && !has(text, 10, ' ')) return refuse();
  if (month < 1 || day < 1) return refuse();
  const std::chrono::year_month_day date{std::chrono::year{year}, std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) return refuse();

  std::size_t at = 19;
  std::int64_t micros = 0;
  if (has(text, at, '.') || has(text, at, ',')) {  // `date -Ins` writes a comma.
    std::int64_t unit = 100'000;
    const std::size_t first = ++at;
    for (; at < text.size() && text[at] >= '0' && text[at] <= '9'; ++at, unit /= 10) micros += (text[at] - '0') * unit;
    if (at == first || at - first > 9) return refuse();
  }
  const auto east = parse_utc_offset(text.substr(at));
  if (!east) return refuse();
  return std::chrono::sys_days{date} + std::chrono::hours{hour} + std::chrono::minutes{minute} +
         std::chrono::seconds{second} - *east + Micros{micros};
}

}  // namespace headrace
