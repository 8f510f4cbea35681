// Asks a running node how it listens, for a node that has no sockets of its own yet. Any thread.
#pragma once

#include "core/call/answers.h"
#include "transport/endpoint.h"
#include "transport/security.h"

namespace headrace::runtime {

// Connects as a client, and blocks for up to `timeout`. kForbidden: one side refuses the other.
// kTimeout: the node is silent. Any other error means that no node runs there.
Result<Greeting> ask_for_greeting(const transport::Endpoint& node, transport::Security security,
                                  Millis timeout);

}  // namespace headrace::runtime
