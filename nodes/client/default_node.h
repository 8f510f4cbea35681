// The warning for a program that names no node, and finds another user's node at the default
// endpoint.
#pragma once

#include <string_view>

#include "transport/endpoint.h"

namespace headrace::client {

// Warns on standard error if the program that listens at `node` belongs to another ordinary user.
// A process warns only once. `option` is the flag or the argument that names a node. Any thread.
void warn_of_another_users_node(const transport::Endpoint& node, std::string_view option);

}  // namespace headrace::client
