// Reads one file of the database of time zones. Any thread.
#pragma once

#include <string>

#include "core/calendar/zone.h"

namespace headrace::runtime {

// `path` is absolute. Returns null if the file is not a valid zone file.
calendar::ZonePtr read_zone_file(const std::string& path, std::string name);

}  // namespace headrace::runtime
