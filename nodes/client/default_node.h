// The node of a program that names none. docs/reference/security.md has the rules.
#pragma once

#include <string>
#include <string_view>

#include "core/trust/credential.h"
#include "headrace/client.h"
#include "transport/endpoint.h"

namespace headrace::client {

// Replaces kUnnamedEndpoint by the saved endpoints, or else by kDefaultEndpoint. With saved
// endpoints, the result names its credential, and so accepts no plain node. Any thread. kInvalid.
Result<ClientOptions> with_default_node(ClientOptions options);

// What to do on a paired machine if no node runs at the default address. Empty if the machine knows
// no store. Any thread.
std::string advice_for_default_address(const trust::Credential& credential);

// Warns on standard error if the program that listens at `node` belongs to another ordinary user.
// A process warns only once. `option` is the flag or the argument that names a node. Any thread.
void warn_of_another_users_node(const transport::Endpoint& node, std::string_view option);

}  // namespace headrace::client
