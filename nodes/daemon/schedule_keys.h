// A schedule as people write it: the keys of a [[schedule]] in a daemon's file (docs/reference/node.toml),
// which are the options of `headrace schedule set` too. Reads the machine's time zones; any thread.
#pragma once

#include <string>
#include <vector>

#include "headrace/schedule.h"

namespace headrace::daemon {

struct ScheduleKey {
  std::string name;  // with `-` or `_` between its words
  Value value;
  std::string where;  // "FILE:12: "; goes before what is said of it
};

struct NamedSchedule {
  std::string name;
  ScheduleSpec spec;
};

// A text may stand for any value of the schedule's own keys. `first` and `last` without an offset
// are in the zone that `spec` has by then; other keys go to its job or event. kInvalid.
Result<void> set_schedule_key(ScheduleSpec& spec, const std::string& name, const Value& value);

// One that check_schedule() takes. kInvalid begins with the place of the key that is to blame, else
// with `where`.
Result<NamedSchedule> read_schedule(std::vector<ScheduleKey> keys, const std::string& where);

}  // namespace headrace::daemon
