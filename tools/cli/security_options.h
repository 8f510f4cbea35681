// The flags that decide how a command's node or client is protected. docs/operations/security.md
// explains the flags.
#pragma once

#include <string>

#include "headrace/node.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// --credential, --migrate and --insecure, for every command that runs or reaches a node.
void declare_link_security(Options& options, const char* group = "Security");
// --private and --allow-user, for the commands that run a node.
void declare_local_users(Options& options);

// The absolute path in --credential, or an empty string without that flag. kInvalid: the value is
// empty, or is the text of a credential.
Result<std::string> credential_path(const Options& options);

// Copies all five flags to `node`. kInvalid.
Result<void> read_security(const Options& options, NodeOptions& node);

}  // namespace headrace::cli
