// What a command is told of an event, beside its payload: variables of its environment.
//
//   HEADRACE_TOPIC  _ID  _PUBLISHER  _TIME  _SEQ    of the event
//   HEADRACE_PARAMS                                 all parameters, as JSON
//   HEADRACE_PARAM_name                             one of them: a text as it is, else JSON
//   HEADRACE_HEADERS                                all headers, as JSON
//   TRACEPARENT, TRACESTATE                         these two headers, if they are valid
//   HEADRACE_SCHEDULE  _DUE                         the parameters `$schedule` and `$due`
//   HEADRACE_NODE                                   where `headrace` reaches the daemon
//   HEADRACE_STORES                                 at a leaf, see with_stores_of_worker()
//   HEADRACE_CREDENTIAL                             the path of the node's credential. Only a
//                                                   credential of the role worker may be a text.
//   HEADRACE_MIGRATE                                1 while the node migrates
//
// `exec` adds HEADRACE_EVENT: the file that has all of the event as JSON, whatever its size, until
// the command ends.
//
// Other names begin with HEADRACE_ whatever an event holds, so it can set no PATH or LD_PRELOAD. A
// parameter has a variable of its own if its name consists of letters, digits and `_`; it is left
// out, and counted in HEADRACE_OMITTED, if its name or value doesn't fit, or the system would take
// no more. A `-` or `.` in a name becomes `_`, unless another parameter has the resulting name.
// Pure; any thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/event_queue.h"
#include "headrace/node.h"

namespace headrace::daemon {

// What a command needs to call the node that runs it.
struct NodeAccess {
  std::string endpoint;
  // An absolute path, or the text of a credential with the role worker. Otherwise empty.
  std::string credential{};
  bool migrate = false;
  std::function<std::string()> stores{};  // Returns the present HEADRACE_STORES. May be empty.
};
NodeAccess access_to(const Node& node);

struct CommandEnvironment {
  std::vector<std::string> variables;
  // Says why a variable lacks its value. Empty if none does. A shell would expand that variable to
  // nothing, so the command runs only if its operator allows that.
  std::string missing;
};

// `inherited`: a null-terminated list like `environ`, of which variables of ours are left out.
CommandEnvironment command_environment(const ClientEvent& event, const NodeAccess& node,
                                       const char* const* inherited);

// The error of a command that does not run. `file_variable` names the file with all parameters.
std::string refusal_of_missing(const std::string& missing, std::string_view file_variable);

}  // namespace headrace::daemon
