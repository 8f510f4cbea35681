// Time zones from the system's database in $TZDIR or /usr/share/zoneinfo. Any thread. The first
// call for a zone reads files. The zone is then cached until the process ends, so a newer database
// takes effect at the next start. No function throws or prints.
#pragma once

#include <string>
#include <string_view>

#include "core/calendar/zone.h"

namespace headrace::runtime {

// Takes an IANA name in any letter case. "" and "UTC" need no database. kInvalid.
Result<calendar::ZonePtr> find_zone(std::string_view name);

// The name of this machine's zone, spelled as in find_zone(). It comes from $TZ, /etc/localtime or
// /etc/timezone, in this order, and is UTC without them. kInvalid if the zone has no IANA name,
// or if the name of a zone file does not match the offsets that the C library reports.
Result<std::string> local_zone_name();

// Like find_zone(), but also accepts "local" for the zone of this machine.
Result<calendar::ZonePtr> given_zone(std::string_view name);

}  // namespace headrace::runtime
