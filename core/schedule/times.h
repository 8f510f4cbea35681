// Times: when a schedule fires, and what it owes after a pause. A value; pure.
#pragma once

#include "core/calendar/calendar.h"
#include "core/call/schedule_codec.h"

namespace headrace::schedule {

// A clock that shows less has not been set since its machine started.
inline constexpr WallTime kClockIsSet = std::chrono::sys_days{std::chrono::year{2020} / 1 / 1};

class Times final {
 public:
  // Checks all of the definition; without `find_zone` there is UTC alone. kInvalid.
  static Result<Times> make(std::string_view name, const ScheduleDefinition& definition,
                            const calendar::FindZone& find_zone);

  const std::string& zone() const { return zone_; }
  const std::string& warning() const { return calendar_.warning(); }
  std::optional<WallTime> next(WallTime after) const;
  Micros jitter_of(const JobId& firing) const;

  // It can't pass for being in time any more: later than a tenth of the way to the next, which
  // counts as a second at least and a minute at most.
  bool is_missed(WallTime time, WallTime now) const;
  WallTime missed_after(WallTime time) const;

  // The `since` of a schedule that gets its `first` at `now`. A caller who passes its present time
  // as `first` always arrives a little later, and still expects that time to fire.
  WallTime since_for_first(WallTime now) const;

  struct Pause {
    WallTime passed{};   // no time up to here fires,
    WallTime through{};  // and those from there up to here are caught up
    std::uint64_t missed = 0;
    std::uint64_t cost = 0;  // of finding that out, in calls of next(), about
  };
  // `first`: the next one that has not been seen to, which is_missed().
  Pause sort_out(WallTime first, WallTime now) const;

 private:
  Times(calendar::Calendar times, std::string_view zone, const ScheduleDefinition& definition);
  WallTime before(WallTime time, WallTime first) const;

  calendar::Calendar calendar_;
  std::string zone_;
  std::optional<WallTime> first_, last_;
  Micros jitter_;
  CatchUp catch_up_;
};

}  // namespace headrace::schedule
