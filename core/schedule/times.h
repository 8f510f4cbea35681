// Times: when a schedule fires, and which times it catches up after a pause. A pure value type.
#pragma once

#include "core/calendar/calendar.h"
#include "core/call/schedule_codec.h"

namespace headrace::schedule {

// A clock that shows an earlier time has not been set since its machine started.
inline constexpr WallTime kClockIsSet = std::chrono::sys_days{std::chrono::year{2020} / 1 / 1};

class Times final {
 public:
  // Checks the whole definition. Without `find_zone`, only UTC is known. kInvalid.
  static Result<Times> make(std::string_view name, const ScheduleDefinition& definition,
                            const calendar::FindZone& find_zone);

  const std::string& zone() const { return zone_; }
  const std::string& warning() const { return calendar_.warning(); }
  std::optional<WallTime> next(WallTime after) const;
  Micros jitter_of(const JobId& firing) const;

  // Whether a firing at `now` is too late for `time`. The tolerance is the jitter, plus a tenth of
  // the interval to the next time, clamped to between a second and a minute.
  bool is_missed(WallTime time, WallTime now) const;
  WallTime missed_after(WallTime time) const;

  // The `since` of a schedule that gets its `first` at `now`. A caller who passes its present time
  // as `first` always arrives a little later, and still expects that time to fire.
  WallTime since_for_first(WallTime now) const;

  struct Pause {
    WallTime passed{};   // No time up to here fires.
    WallTime through{};  // The times after `passed` and up to here are caught up.
    std::uint64_t missed = 0;
    std::uint64_t cost = 0;  // The cost of sort_out(), roughly in calls of next().
  };
  // `first` is the earliest time that has not been handled. is_missed() must be true for it.
  Pause sort_out(WallTime first, WallTime now) const;
  // The same for the missed times from `first` up to `last`, which need not be a time itself.
  Pause sort_out_range(WallTime first, WallTime last) const;

 private:
  Times(calendar::Calendar times, std::string_view zone, const ScheduleDefinition& definition);
  Pause apply_rule(WallTime first, WallTime through) const;
  WallTime before(WallTime time, WallTime first) const;

  calendar::Calendar calendar_;
  std::string zone_;
  std::optional<WallTime> first_, last_;
  Micros jitter_;
  CatchUp catch_up_;
};

}  // namespace headrace::schedule
