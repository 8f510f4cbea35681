#include "core/calendar/cron_line.h"

#include <algorithm>
#include <array>
#include <bit>
#include <string>

#include "core/base/utf8.h"

namespace headrace::calendar {
namespace {

constexpr std::array<std::string_view, 12> kMonthNames{
    "january", "february", "march",     "april",   "may",      "june",
    "july",    "august",   "september", "october", "november", "december"};
constexpr std::array<std::string_view, 7> kWeekdayNames{
    "sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"};

struct Field {
  std::string_view name;
  std::uint64_t Cron::*set;
  unsigned least, most;
  Words names;  // The first name stands for the value `least`.
  std::string_view forms;

  bool is_day() const { return set == &Cron::days; }
  bool is_weekday() const { return set == &Cron::weekdays; }
};
constexpr std::array<Field, 6> kFields{{
    {"second", &Cron::seconds, 0, 59, {}, "0 to 59, for example 5, 0,30, 10-20 or */15"},
    {"minute", &Cron::minutes, 0, 59, {}, "0 to 59, for example 5, 0,30, 10-20 or */15"},
    {"hour", &Cron::hours, 0, 23, {}, "0 to 23, for example 3, 6,18, 9-17 or */2"},
    {"day of month",
     &Cron::days,
     1,
     31,
     {},
     "1 to 31, for example 1, 1,15, 1-7, or L for the last day"},
    {"month", &Cron::months, 1, 12, kMonthNames,
     "1 to 12 or jan to dec, for example 3, jan,jul or */3"},
    {"day of week", &Cron::weekdays, 0, 7, kWeekdayNames,
     "sun to sat or 0 to 7 (both Sunday), for example mon-fri, sat,sun, friL or mon#2"},
}};

Result<unsigned> value_of(const Field& field, std::string_view text) {
  if (const auto number = whole_number(text)) {
    if (*number >= field.least && *number <= field.most) return *number;
    return fail(Code::kInvalid, "is out of range");
  }
  for (unsigned i = 0; i < field.names.size(); ++i)
    if (text.size() >= 3 && field.names[i].starts_with(text)) return field.least + i;
  if (text.empty()) return fail(Code::kInvalid, "lacks a value");
  if (text == "h" || text.starts_with("h("))
    return fail(Code::kInvalid,
                "has H, which is not supported (use the `jitter` option to spread load)");
  if (field.is_day() && text.ends_with('w'))
    return fail(Code::kInvalid, "has W, the nearest weekday, which is not supported");
  if (field.is_day() && text == "l")
    return fail(Code::kInvalid, "counts from L, which is not supported");
  return fail(Code::kInvalid, "is not understood");
}

std::uint64_t bits_of(const Field& field, unsigned value) {
  constexpr std::uint64_t kEachSunday = 1 | 1 << 7 | 1 << 14 | 1 << 21 | 1 << 28;
  return field.is_weekday() ? kEachSunday << value % 7 : std::uint64_t{1} << value;
}

struct Range {
  unsigned first, last;
};

Result<Range> range_of(const Field& field, std::string_view text, bool has_step) {
  if (text == "*") return Range{field.least, field.most};
  const auto dash = text.find('-');
  const auto first = value_of(field, text.substr(0, dash));
  if (!first) return fail(first.error());
  if (dash == std::string_view::npos) return Range{*first, has_step ? field.most : *first};
  const auto last = value_of(field, text.substr(dash + 1));
  if (!last) return fail(last.error());
  if (*first <= *last) return Range{*first, *last};
  if (field.is_weekday() && *last == 0) return Range{*first, field.most};
  return fail(Code::kInvalid, "runs backwards (list two ranges instead)");
}

Result<std::uint64_t> stepped_range(const Field& field, std::string_view text) {
  const auto slash = text.find('/');
  const bool has_step = slash != std::string_view::npos;
  const auto range = range_of(field, text.substr(0, slash), has_step);
  if (!range) return fail(range.error());
  const auto step = has_step ? whole_number(text.substr(slash + 1)).value_or(0) : 1;
  if (step == 0) return fail(Code::kInvalid, "needs a step of 1 or more");
  if (step > field.most - field.least + 1)
    return fail(Code::kInvalid,
                "has a step longer than the field (use an interval such as 'every 90m')");
  std::uint64_t set = 0;
  for (auto value = range->first; value <= range->last; value += step) set |= bits_of(field, value);
  return set;
}

Result<std::uint64_t> weekday_in_week(const Field& field, std::string_view text, unsigned week) {
  const auto day = value_of(field, text);
  if (!day) return fail(day.error());
  return std::uint64_t{1} << (7 * week + *day % 7);
}

Result<std::uint64_t> item_of(const Field& field, std::string_view text) {
  if (field.is_day() && (text == "l" || text == "last")) return std::uint64_t{1} << Cron::kLastDay;
  if (!field.is_weekday()) return stepped_range(field, text);
  if (const auto hash = text.find('#'); hash != std::string_view::npos) {
    const auto nth = whole_number(text.substr(hash + 1)).value_or(0);
    if (nth < 1 || nth > 5) return fail(Code::kInvalid, "needs 1 to 5 after #");
    return weekday_in_week(field, text.substr(0, hash), nth - 1);
  }
  if (text.ends_with('l'))
    return weekday_in_week(field, text.substr(0, text.size() - 1), Cron::kLastWeek);
  return stepped_range(field, text);
}

Result<std::uint64_t> set_of(const Field& field, std::string_view text) {
  if (text == "?" && (field.is_day() || field.is_weekday())) text = "*";
  std::uint64_t set = 0;
  for (const auto item : split(text, ',')) {
    const auto bits = item_of(field, item);
    if (!bits) {
      return fail(Code::kInvalid, "the " + std::string(field.name) + " " +
                                      shown(item.empty() ? text : item) + " " +
                                      bits.error().message + ": give " + std::string(field.forms));
    }
    set |= *bits;
  }
  return set;
}

bool names_some(std::string_view field) { return !field.starts_with('*') && field != "?"; }

bool is_wildcard(std::string_view field, std::uint64_t set, int values) {
  return field.starts_with('*') || field.starts_with("0/") || std::popcount(set) == values;
}

// The numbers after `/` and `#` are counts, not weekdays.
bool has_weekday_number(std::string_view field) {
  return std::ranges::any_of(split(field, ','), [](std::string_view item) {
    return item.find_first_of("0123456789") < item.find_first_of("/#");
  });
}

}  // namespace

Result<Cron> parse_cron(Words fields) {
  if (fields.size() != 5 && fields.size() != 6) {
    return fail(Code::kInvalid,
                "a cron line has five fields (minute, hour, day of month, month, day of week), or "
                "six with seconds first, not " +
                    std::to_string(fields.size()) +
                    (fields.size() > 6 ? "; a year or a command is not supported" : "") +
                    ": write, for example, '0 3 * * *'");
  }
  std::vector<std::string_view> six(fields.begin(), fields.end());
  if (six.size() == 5) six.insert(six.begin(), "0");
  Cron cron;
  for (std::size_t i = 0; i < kFields.size(); ++i) {
    const auto set = set_of(kFields[i], six[i]);
    if (!set) return fail(set.error());
    cron.*kFields[i].set = *set;
  }
  cron.names_hour = names_some(six[2]);
  cron.is_periodic = is_wildcard(six[1], cron.minutes, 60) || is_wildcard(six[2], cron.hours, 24);
  cron.quartz_weekdays = six[3] == "?" && has_weekday_number(six[5]);
  cron.either_day = names_some(six[3]) && names_some(six[5]);
  if (cron.first_from({})) return cron;
  return fail(Code::kInvalid, "it would never fire, since no day of month " + shown(six[3]) +
                                  " is in month " + shown(six[4]) +
                                  (six[5] == "*" ? "" : " on day of week " + shown(six[5])) +
                                  ": give a day that exists, or L for the last day of a month");
}

}  // namespace headrace::calendar
