// Calendar: the times at which a schedule fires. A value type that any thread may use.
//
// All results are in the years 1 to 9999 UTC, but arguments may be any time. when.h lists the forms
// of a `when` expression, and local_time.h has the rules for daylight saving time.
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
  // Intervals count from `anchor`. A null `zone` means UTC. The message of kInvalid names the
  // expression, the fault and a valid form.
  static Result<Calendar> parse(const std::vector<std::string>& when, ZonePtr zone,
                                WallTime anchor = {});

  // The first firing time after `time`, and the last firing time at or before `time`.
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
