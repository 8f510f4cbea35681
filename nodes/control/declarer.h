// Who this process is, to whoever looks at a schedule that it has set.
#pragma once

#include "headrace/schedule.h"

namespace headrace::control {

// For a file, `path`; for a program, its own, or that of its script; for a person, user@host.
Declarer this_declarer(DeclaredBy kind, std::string_view path = {});

// A hash of this program and of ScheduleSpec::handler. It is the same for all instances of one
// program, whatever their arguments and hosts. 0 if `handler` is empty.
std::uint64_t handler_hash(std::string_view handler);

}  // namespace headrace::control
