#include "core/schedule/times.h"

#include "core/base/utf8.h"
#include "core/schedule/firing.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/schedules.h"

namespace headrace::schedule {
namespace {

constexpr Micros kTick{1};
constexpr std::uint64_t kSearch = 30;  // The cost of before(), in calls of next().
constexpr Micros kLeastGrace = std::chrono::seconds{1}, kMostGrace = std::chrono::minutes{1};
// Leaves room in the record for the declarer and the remover.
constexpr std::size_t kDefinitionBytes = 60 << 10;
static_assert(kDefinitionBytes + 4 * (kDeclarerBytes + 2 * limits::kNameBytes) <=
              limits::kSettingBytes);

Result<void> check_bounds(const ScheduleDefinition& of) {
  constexpr WallTime kEnd = std::chrono::sys_days{std::chrono::year{9999} / 1 / 1};
  for (const auto bound : {of.first, of.last}) {
    if (bound && (*bound < WallTime{} || *bound > kEnd))
      return fail(Code::kInvalid, "`first` and `last` must be between the years 1970 and 9999");
  }
  if (of.first && of.last && *of.first > *of.last)
    return fail(Code::kInvalid, "`first` must not be after `last`");
  const auto bytes = call::to_bytes(of).size();
  if (bytes <= kDefinitionBytes) return {};
  return fail(Code::kInvalid, "with parameters and payload it has " + std::to_string(bytes) +
                                  " bytes; the limit is " + std::to_string(kDefinitionBytes) +
                                  ": store large data elsewhere");
}

Result<calendar::ZonePtr> zone_of(const std::string& name, const calendar::FindZone& find_zone) {
  if (name.empty() || name == "UTC") return calendar::utc();
  if (find_zone) return find_zone(name);
  return fail(Code::kInvalid, "this node knows no time zone " + shown(name));
}

}  // namespace

Result<Times> Times::make(std::string_view name, const ScheduleDefinition& definition,
                          const calendar::FindZone& find_zone) {
  if (auto good = check_schedule_name(name); !good) return fail(good.error());
  const auto named = [&](const Error& error) {
    return Error{error.code, "schedule " + std::string(name) + ": " + error.message};
  };
  return check_bounds(definition)
      .and_then([&] { return schedule::make(definition, {std::string(name)}); })
      .and_then([&](const FiringOutput&) { return zone_of(definition.tz, find_zone); })
      .and_then([&](const calendar::ZonePtr& zone) {
        return calendar::Calendar::parse(definition.when, zone,
                                         definition.first.value_or(WallTime{}))
            .map([&](calendar::Calendar parsed) {
              return Times(std::move(parsed), zone->name(), definition);
            });
      })
      .map_error(named);
}

Times::Times(calendar::Calendar times, std::string_view zone, const ScheduleDefinition& definition)
    : calendar_(std::move(times)),
      zone_(zone),
      first_(definition.first),
      last_(definition.last),
      jitter_(definition.jitter),
      catch_up_(definition.catch_up) {}

std::optional<WallTime> Times::next(WallTime after) const {
  const auto time = calendar_.next(std::max(after, first_.value_or(WallTime{}) - kTick));
  return time && last_ && *time > *last_ ? std::nullopt : time;
}

Micros Times::jitter_of(const JobId& firing) const {
  return jitter_ == Micros{} ? Micros{}
                             : Micros{firing.low() % static_cast<std::uint64_t>(jitter_.count())};
}

bool Times::is_missed(WallTime time, WallTime now) const {
  const auto late = now - time - jitter_;
  if (late <= kLeastGrace || late > kMostGrace) return late > kMostGrace;
  return now > missed_after(time);
}

WallTime Times::missed_after(WallTime time) const {
  const auto following = next(time);
  return time + jitter_ +
         (following ? std::clamp((*following - time) / 10, kLeastGrace, kMostGrace) : kMostGrace);
}

WallTime Times::since_for_first(WallTime now) const {
  if (!first_ || *first_ > now || now - *first_ > kMostGrace) return now;
  const auto due = next(*first_ - kTick);
  const auto following = due ? next(*due) : std::nullopt;
  const bool opens_backlog = following && *following <= now && now - *due > kLeastGrace;
  return opens_backlog ? now : *first_ - kTick;
}

WallTime Times::before(WallTime time, WallTime first) const {
  const auto most = std::min(time - kTick, last_.value_or(time));
  return std::max(calendar_.previous(most).value_or(first), first);
}

// Searches backwards, because a pause may contain millions of times.
Times::Pause Times::sort_out(WallTime first, WallTime now) const {
  auto through = before(now - jitter_ - kLeastGrace, first);
  if (!is_missed(through, now)) through = before(through, first);
  return apply_rule(first, through);
}

Times::Pause Times::sort_out_range(WallTime first, WallTime last) const {
  return apply_rule(first, before(last + kTick, first));
}

Times::Pause Times::apply_rule(WallTime first, WallTime through) const {
  Pause pause{through, through};
  if (catch_up_ != CatchUp::kNone) {
    auto oldest = through;
    for (std::size_t n = 1; catch_up_ == CatchUp::kAll && n < limits::kCatchUp && oldest > first;
         ++n) {
      oldest = before(oldest, first);
      pause.cost += kSearch;
    }
    pause.passed = oldest - kTick;
  }
  for (std::optional time = first;
       time && *time <= pause.passed && pause.missed < limits::kCountedMisses; time = next(*time))
    ++pause.missed;
  pause.cost += pause.missed + 2 * kSearch;
  return pause;
}

}  // namespace headrace::schedule
