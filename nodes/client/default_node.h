// The node of a program that names none. docs/reference/security.md has the rules.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/trust/credential.h"
#include "headrace/client.h"
#include "transport/endpoint.h"

namespace headrace::client {

// Replaces kUnnamedEndpoint by the saved endpoints, or else by kOwnEndpoint. With saved
// endpoints, the result names its credential, and so accepts no plain node. Any thread. kInvalid.
Result<ClientOptions> with_default_node(ClientOptions options);

// What to do on a paired machine if no node runs at the default address. Empty if the machine knows
// no store. Any thread.
std::string advice_for_default_address(const trust::Credential& credential);

// kForbidden: the program that listens at `node` belongs to another ordinary user. `admitted_users`
// is from that node's greeting. Any thread.
Result<void> check_user_of_default_node(const transport::Endpoint& node,
                                        const std::vector<std::uint32_t>& admitted_users);

}  // namespace headrace::client
