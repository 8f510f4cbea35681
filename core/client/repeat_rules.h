// The rules for which open calls survive a change of the client's node or of that node's owner.
//
// Another owner knows nothing of the calls that were sent, so a repeated change could have its
// effect twice there. Such a call fails with kOutcomeUnknown. In each function, `node` is the state
// before the new greeting.
#pragma once

#include <string>

#include "core/client/call_table.h"
#include "core/client/current_node.h"

namespace headrace::client {

// The connection has ended. Fails the events and requests that were sent.
void fail_unrepeatable(CallTable& calls, const std::string& why, Completions& out);
// The client moves to `next`. Fails the calls that only the previous node could answer.
void leave_node(CallTable& calls, const CurrentNode& node, const Greeting& next, Completions& out);
// `next` has answered at node.endpoint(), and the client goes online with it. `previous` is the
// endpoint of the node before.
void change_node(CallTable& calls, const CurrentNode& node, const std::string& previous,
                 const Greeting& next, Completions& out);
// The node has answered another hello, and may have found its owner.
void learn_owner(CallTable& calls, const CurrentNode& node, const Greeting& greeting);
// The node was refused or named no owner, and `greeting` has ended that state.
void release_parked(CallTable& calls, const Greeting& greeting, bool online, Completions& out);

}  // namespace headrace::client
