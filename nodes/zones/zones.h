// Time zones from the system's database: the folder that TZDIR names, or /usr/share/zoneinfo. Any
// thread. The first call for a zone reads files; it is then kept until the process ends, so that a
// newer database counts from the next start. Nothing here throws or prints.
#pragma once

#include <string>
#include <string_view>

#include "core/calendar/zone.h"

namespace headrace::runtime {

// By IANA's name in any letter case. "" and "UTC" need no database. kInvalid.
Result<calendar::ZonePtr> find_zone(std::string_view name);

// The zone of this machine, as find_zone() spells it: by TZ, else /etc/localtime, else
// /etc/timezone; UTC where there is none of them. kInvalid if it has no name of IANA's.
Result<std::string> local_zone_name();

// As people give it: a name as for find_zone(), or "local" for the zone of this machine.
Result<calendar::ZonePtr> given_zone(std::string_view name);

}  // namespace headrace::runtime
