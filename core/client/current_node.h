// CurrentNode: what a client knows about the node that it uses, or that it used last. Failover
// keeps this value, and the other classes only read it.
#pragma once

#include <string>
#include <vector>

#include "core/client/owner_rule.h"

namespace headrace::client {

struct CurrentNode {
  std::vector<std::string> endpoints;  // All endpoints of the client, in the order of preference.
  OwnerRule rule;
  std::size_t at = 0;   // The index of the node's endpoint.
  Greeting greeting{};  // The node's latest answer to a hello. Its ID is zero before the first.
  OwnerRule::Fit fit = OwnerRule::Fit::kAllowed;
  bool online = false;        // The node has answered, and the connection has not broken since.
  bool is_leaving = false;    // The client moves to a better node when its open changes have ended.
  bool awaits_owner = false;  // Calls are parked until the node names its owner.
  std::string refusal{};      // Why the node has refused the latest hello. See hello_refusal.h.

  const std::string& endpoint() const { return endpoints[at]; }
  bool has_fallbacks() const { return endpoints.size() > 1; }
  bool is_refused() const { return fit == OwnerRule::Fit::kRefused; }
  bool parks_calls() const { return is_refused() || awaits_owner; }
  // Whether the client holds back the calls that need the owner. Other calls go on.
  bool holds_work() const { return parks_calls() || is_leaving; }
  bool holds(const call::Any& call) const { return holds_work() && needs_owner(call); }
};

}  // namespace headrace::client
