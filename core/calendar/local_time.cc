#include "core/calendar/local_time.h"

#include <algorithm>

namespace headrace::calendar {
namespace {

using std::chrono::local_seconds;
using std::chrono::sys_seconds;

constexpr std::chrono::seconds kSecond{1};
constexpr std::chrono::hours kBeyondAnyShift{52};  // a zone file's offsets are within 26 hours

local_seconds reading_at(sys_seconds time, const Zone::Period& period) {
  return local_seconds{time.time_since_epoch() + period.offset};
}

sys_seconds instant_of(local_seconds reading, const Zone::Period& period) {
  return sys_seconds{reading.time_since_epoch() - period.offset};
}

// The latest local time that the clock has shown up to `time`, which is in `period`.
local_seconds latest_reading(const Zone& zone, Zone::Period period, sys_seconds time) {
  auto latest = reading_at(time, period);
  while (period.begin > time - kBeyondAnyShift) {
    const auto before = period.begin - kSecond;
    period = zone.period_at(before);
    latest = std::max(latest, reading_at(before, period));
  }
  return latest;
}

// The first period, from `period` on, in which the clock shows `reading` or a later time.
Zone::Period period_reaching(const Zone& zone, Zone::Period period, local_seconds reading) {
  while (instant_of(reading, period) >= period.end)
    period = zone.period_at(std::max(period.end, instant_of(reading, {}) - kBeyondAnyShift));
  return period;
}

std::optional<sys_seconds> first_named(const Cron& cron, const Zone& zone, sys_seconds from) {
  const auto before = from - kSecond;
  auto period = zone.period_at(before);
  const auto reading = cron.first_from(latest_reading(zone, period, before) + kSecond);
  if (!reading) return {};
  period = period_reaching(zone, period, *reading);
  return std::max(instant_of(*reading, period), period.begin);
}

std::optional<sys_seconds> first_shown(const Cron& cron, const Zone& zone, sys_seconds from) {
  while (from < kEndOfTimes) {
    const auto period = zone.period_at(from);
    const auto reading = cron.first_from(reading_at(from, period));
    if (!reading) break;
    const auto time = instant_of(*reading, period);
    if (time < period.end) return time;
    // A clock change in the near future may repeat local times from before the searched range.
    const bool near = period.end < from + kBeyondAnyShift;
    from = near ? period.end : std::max(period.end, time - kBeyondAnyShift);
  }
  return {};
}

}  // namespace

WallTime first_showing(const Zone& zone, std::chrono::local_time<Micros> reading) {
  const auto whole = std::chrono::floor<std::chrono::seconds>(reading);
  const auto earlier = zone.period_at(instant_of(whole, {}) - kBeyondAnyShift);
  const auto period = period_reaching(zone, earlier, whole);
  const auto time = instant_of(whole, period);
  return time < period.begin ? period.begin : time + (reading - whole);
}

std::optional<sys_seconds> first_due(const Cron& cron, const Zone& zone, sys_seconds from) {
  if (!cron.names_hour) return first_shown(cron, zone, from);
  const auto named = first_named(cron, zone, from);
  const auto shown = cron.is_periodic ? first_shown(cron, zone, from) : std::nullopt;
  return shown && (!named || *shown < *named) ? shown : named;
}

}  // namespace headrace::calendar
