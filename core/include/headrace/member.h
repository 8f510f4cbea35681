// Member: what a node knows about a member of its cluster. See Node::members() and
// docs/operations/network.md.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

struct Member {
  NodeId id{};
  std::string name;
  // "alive", "suspect", "dead" or "left". A node reports itself as "duplicate" while another node
  // has its identity, or once a restored copy has superseded it.
  std::string state;
  std::string endpoint;         // The endpoint through which nodes join and clients connect.
  Incarnation incarnation = 0;  // Grows with each start of the member.
  std::map<std::string, std::string> tags;  // The member's NodeOptions::tags.
  std::string data_endpoint = {};           // The member's second endpoint, for bulk traffic.
  std::uint64_t advert_version = 0;  // The version of its announced consumers and registrations.
  WallTime since{};                  // When it entered `state`, by the reporting node's clock.
  std::optional<Micros> round_trip = {};  // Smoothed ping time. Unset for the reporting node.
  // How far the member's clock is ahead of the reporting node's. For display only.
  std::optional<Micros> clock_skew = {};
  // How the member listens and dials: "plain", "plain+migrate", "secure+migrate" or "secure". A
  // node with a credential reports "unknown" until the member has announced its mode. See
  // docs/operations/security.md.
  std::string security = "plain";
  std::string credential = {};  // The name of the member's credential. Empty if it has none.
  // For a worker that follows a daemon, the name of that daemon. For any other node, its own name.
  // See docs/operations/hosts.md.
  std::string host = {};
  // The member's release, for example "0.7.0".
  // Empty if the reporting node does not know the release.
  std::string version = {};
  bool has_store = false;  // The member has a data directory, so it can own jobs.
  bool draining = false;   // Its host takes no new jobs. Only a node with a store reports this.
  // The version of the protocol, which is the same for all members. 0 while `version` is empty.
  std::uint64_t protocol_level = 0;
  // The public key of the member's credential, which `headrace revoke` takes. Empty without a
  // credential.
  std::string key = {};
  bool revoked = false;  // The reporting node has the revocation of `key`.
  // The node is a leaf: it listens nowhere, so its endpoints are empty. Only the nodes with a data
  // directory know the leaves.
  bool leaf = false;
};

}  // namespace headrace
