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

// The endpoints of the pairing that has issued `credential`, if programs do not use them by
// default. Otherwise empty. Any thread.
std::string unused_paired_endpoints(const trust::Credential& credential);

// Warns on standard error if the program that listens at `node` belongs to another ordinary user.
// A process warns only once. `option` is the flag or the argument that names a node. Any thread.
void warn_of_another_users_node(const transport::Endpoint& node, std::string_view option);

}  // namespace headrace::client
