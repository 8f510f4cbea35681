// Describes this process as the declarer of a schedule.
#pragma once

#include "core/call/schedule_codec.h"
#include "headrace/schedule.h"

namespace headrace::control {

// A file is described by `path`, a program by its own path or that of its script, and a person by
// user@host.
Declarer this_declarer(DeclaredBy kind, std::string_view path = {});

// A hash of this program and of ScheduleSpec::handler. It is the same for all instances of one
// program, whatever their arguments and hosts. 0 if `handler` is empty.
std::uint64_t handler_hash(std::string_view handler);

// From ScheduleSpec::program and ScheduleSpec::handler.
ProgramIdentity program_identity(const ScheduleSpec& spec);

}  // namespace headrace::control
