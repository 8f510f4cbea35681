// Security: whether the nodes of one measurement use plain or secure links. A secure measurement
// has a temporary authority, which exists only in memory.
//
// A plain value that may be in Shared memory. Create it before the roles start, so that all roles
// have the same authority.
#pragma once

#include <optional>
#include <string>

#include "core/trust/key.h"
#include "headrace/error.h"
#include "headrace/node.h"

namespace headrace::bench {

trust::Key random_key();

// Hides the user's credentials and revocations from this process and its children, so that only a
// measurement's own options decide whether its links are secure. Call it before any thread starts.
void hide_user_credentials();

class Security final {
 public:
  Security() = default;  // Plain links.
  explicit Security(bool secure);

  // Returns the text of a new credential with the role `node`, or an empty string for plain links.
  Result<std::string> new_credential() const;
  // Opens a node, with a credential of its own if the links are secure. kInternal: the node reports
  // another mode than the measurement claims.
  Result<Node> open(NodeOptions options = {}) const;

 private:
  std::optional<trust::Key> authority_seed_;
};

}  // namespace headrace::bench
