// What a command is told of an event, beside its payload: variables of its environment.
//
//   HEADRACE_TOPIC  _ID  _PUBLISHER  _TIME  _SEQ    of the event
//   HEADRACE_PARAMS                                 all parameters, as JSON
//   HEADRACE_PARAM_name                             one of them: a text as it is, else JSON
//   HEADRACE_SCHEDULE  _DUE                         the parameters `$schedule` and `$due`
//   HEADRACE_NODE                                   where `headrace` reaches the daemon
//
// `exec` adds HEADRACE_EVENT: the file that has all of the event as JSON, whatever its size, until
// the command ends.
//
// Names begin with HEADRACE_ whatever an event holds, so it can set no PATH or LD_PRELOAD. A
// parameter has a variable of its own if its name consists of letters, digits and `_`; it is left
// out, and counted in HEADRACE_OMITTED, if its name or value doesn't fit, or the system would take
// no more. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "headrace/event_queue.h"

namespace headrace::daemon {

// `inherited`: a null-terminated list like `environ`, of which variables of ours are left out.
std::vector<std::string> command_environment(const ClientEvent& event, const std::string& endpoint,
                                             const char* const* inherited);

}  // namespace headrace::daemon
