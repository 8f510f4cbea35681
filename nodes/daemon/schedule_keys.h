// Parses the keys of a [[schedule]] in a daemon's file (docs/reference/node.toml), which are also
// the options of `headrace schedule set`. Reads the machine's time zones. Any thread.
#pragma once

#include <string>
#include <vector>

#include "headrace/schedule.h"

namespace headrace::daemon {

struct ScheduleKey {
  std::string name;  // Words are separated by `-` or `_`.
  Value value;
  std::string where;  // The prefix of error messages, such as "FILE:12: ".
};

struct NamedSchedule {
  std::string name;
  ScheduleSpec spec;
};

// The schedule's own keys also accept their values as strings. `first` and `last` without an offset
// use the zone already set in `spec`. Other keys go to the schedule's job or event. kInvalid.
Result<void> set_schedule_key(ScheduleSpec& spec, const std::string& name, const Value& value);

// The result has passed check_schedule(). A kInvalid message begins with the location of the key at
// fault, or otherwise with `where`.
Result<NamedSchedule> read_schedule(std::vector<ScheduleKey> keys, const std::string& where);

}  // namespace headrace::daemon
