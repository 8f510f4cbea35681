// A node on a paired machine that is told to join a secure node uses the machine's credential, and
// listens where that node can reach it. A plain node on loopback, which is the default, would stay
// alone. docs/reference/security.md has the rules.
//
// Any thread. follow_secure_seed() blocks only if there is a credential, and for 3 s at most.
#pragma once

#include <optional>

#include "core/base/log.h"
#include "headrace/node.h"

namespace headrace::runtime {

struct FollowedSeed {
  // The node has taken over its address from a seed on the usual port.
  bool is_beside_daemon = false;
  std::optional<Note> warning{};  // Why the node cannot join that seed.
};

// Fills in `credential`, `migrate`, `listen` and `lan`, as far as the options leave them open.
FollowedSeed follow_secure_seed(NodeOptions& options);

}  // namespace headrace::runtime
