#include "core/calendar/calendar.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/calendar/local_time.h"
#include "headrace/limits/fields.h"

namespace headrace::calendar {
namespace {

namespace chrono = std::chrono;

// Arguments are clamped to this range, which changes no result and prevents overflow.
constexpr WallTime kBeforeAll = kFirstTime - Micros{1};
constexpr WallTime kLastOfAll = kEndOfTimes - Micros{1};

WallTime last_up_to(const Interval& interval, WallTime time) {
  const auto over = (time.time_since_epoch() - interval.phase) % interval.length;
  return time - (over < Micros{0} ? over + interval.length : over);
}

// Doubles the look-back until a firing time is found, and then bisects the range after that time.
std::optional<WallTime> last_up_to(const Cron& cron, const Zone& zone, WallTime time) {
  // Nothing fires from `end` through `time`.
  auto end = chrono::floor<chrono::seconds>(time) + chrono::seconds{1};
  const auto first_before_end = [&](chrono::sys_seconds from) {
    const auto due = first_due(cron, zone, from);
    if (due && *due < end) return due;
    end = from;
    return std::optional<chrono::sys_seconds>{};
  };
  std::optional<chrono::sys_seconds> last;
  for (chrono::seconds back{1}; !last && end > kFirstTime; back *= 2)
    last = first_before_end(std::max(end - back, kFirstTime));
  while (last && end - *last > chrono::seconds{1}) {
    if (const auto later = first_before_end(*last + (end - *last) / 2)) last = later;
  }
  return last;
}

std::optional<WallTime> next_of(const When& when, const Zone& zone, WallTime time) {
  if (const auto* cron = std::get_if<Cron>(&when))
    return first_due(*cron, zone, chrono::floor<chrono::seconds>(time) + chrono::seconds{1});
  if (const auto* interval = std::get_if<Interval>(&when))
    return last_up_to(*interval, time) + interval->length;
  if (const auto once = std::get<WallTime>(when); once > time) return once;
  return {};
}

std::optional<WallTime> previous_of(const When& when, const Zone& zone, WallTime time) {
  if (const auto* cron = std::get_if<Cron>(&when)) return last_up_to(*cron, zone, time);
  if (const auto* interval = std::get_if<Interval>(&when)) return last_up_to(*interval, time);
  if (const auto once = std::get<WallTime>(when); once <= time) return once;
  return {};
}

}  // namespace

Result<Calendar> Calendar::parse(const std::vector<std::string>& when, ZonePtr zone,
                                 WallTime anchor) {
  if (when.empty() || when.size() > limits::kScheduleWhens) {
    return fail(Code::kInvalid, "a schedule needs 1 to " + std::to_string(limits::kScheduleWhens) +
                                    " `when` expressions, not " + std::to_string(when.size()) +
                                    ": write, for example, '0 3 * * *' or 'every 5m'");
  }
  Calendar calendar;
  calendar.zone_ = zone ? std::move(zone) : utc();
  calendar.whens_.reserve(when.size());
  for (const auto& text : when) {
    if (text.size() > limits::kWhenBytes) {
      return fail(Code::kInvalid, "when " + shown(text) + ": it has " +
                                      std::to_string(text.size()) + " bytes, more than " +
                                      std::to_string(limits::kWhenBytes) +
                                      ": use ranges and steps, for example 0-30/5");
    }
    const auto one = parse_when(text, *calendar.zone_, anchor);
    if (!one) return fail(Code::kInvalid, "when " + shown(text) + ": " + one.error().message);
    if (const auto* cron = std::get_if<Cron>(&*one); cron != nullptr && cron->quartz_weekdays) {
      calendar.warning_ = "when " + shown(text) +
                          " has weekday numbers beside a `?`. Here 1 is Monday, as in cron, but in "
                          "Quartz 1 is Sunday, so a line from Quartz fires one day late. Write the "
                          "names of the days, for example mon-fri, or * instead of ? for cron's "
                          "numbers";
    }
    calendar.whens_.push_back(*one);
  }
  return calendar;
}

std::optional<WallTime> Calendar::next(WallTime time) const {
  time = std::clamp(time, kBeforeAll, kLastOfAll);
  std::optional<WallTime> first;
  for (const auto& when : whens_) {
    const auto one = next_of(when, *zone_, time);
    if (one && *one <= first.value_or(kLastOfAll)) first = one;
  }
  return first;
}

std::optional<WallTime> Calendar::previous(WallTime time) const {
  time = std::clamp(time, kBeforeAll, kLastOfAll);
  std::optional<WallTime> last;
  for (const auto& when : whens_) {
    const auto one = previous_of(when, *zone_, time);
    if (one && *one > last.value_or(kBeforeAll)) last = one;
  }
  return last;
}

}  // namespace headrace::calendar
