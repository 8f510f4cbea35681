// Calendar: the times that the `when` of a schedule names. A value; pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

class Calendar final {
 public:
  // Intervals count from `anchor`. kInvalid names the text, what is wrong, and a form that is right.
  static Result<Calendar> parse(const std::vector<std::string>& when, ZonePtr zone,
                                WallTime anchor = {});

  // The first one behind `time`; the last one up to it.
  std::optional<WallTime> next(WallTime time) const;
  std::optional<WallTime> previous(WallTime time) const;
};

}  // namespace headrace::calendar
