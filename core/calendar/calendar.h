// Calendar: the times that the `when` of a schedule names. A value; pure; any thread.
//
// All its times lie in the years 1 to 9999 of UTC; any time may be asked about. when.h has the
// forms of a `when`, local_time.h the rules for summer time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/calendar/when.h"
#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

class Calendar final {
 public:
  // Intervals count from `anchor`; no zone is UTC. kInvalid names the text, what is wrong, and a
  // form that is right.
  static Result<Calendar> parse(const std::vector<std::string>& when, ZonePtr zone,
                                WallTime anchor = {});

  // The first one behind `time`; the last one up to it.
  std::optional<WallTime> next(WallTime time) const;
  std::optional<WallTime> previous(WallTime time) const;

  // Not empty if a text is valid but may not mean what its author intended.
  const std::string& warning() const { return warning_; }

 private:
  std::vector<When> whens_;
  ZonePtr zone_;
  std::string warning_;
};

}  // namespace headrace::calendar
