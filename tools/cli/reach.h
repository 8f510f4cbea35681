// How commands reach a running node.
#pragma once

#include "headrace/client.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// The endpoint in --node, or a comma-separated list, which ClientOptions::endpoint takes too.
// If --node has no port and is the name of a member that this machine's usual
// node lists, returns the endpoint of that member, which takes a call to find out.
// Warns on standard error if that is only the default, and the program that
// listens there belongs to another ordinary user.
// Without a named node, returns kUnnamedEndpoint, which client_options() replaces.
std::string node_to_reach(const Options& options);

// Connects to node_to_reach().
Result<Client> reach(const Options& options);

// The options for a client of `endpoint`, with the command's credential and flags.
Result<ClientOptions> client_options(const Options& options, std::string endpoint,
                                     Millis timeout = ClientOptions{}.timeout);

// Connects to `endpoint`, with the command's credential and flags.
Result<Client> reach_at(const Options& options, std::string endpoint);

// The exit code for an error of the library: what breaks a rule is a fault of usage.
int ended(const Options& options, const Error& error);

}  // namespace headrace::cli
