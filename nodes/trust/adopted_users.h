// The members of a cluster must admit each other. So a plain node without a choice of its own admits
// the same users as a node that it joins.
//
// Any thread. adopt_users() blocks only if there is such a node, and then for about a second at most.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "transport/unix/private_nodes.h"

namespace headrace::runtime {

struct AdoptedUsers {
  std::string node;          // The private node's endpoint.
  std::vector<uid_t> users;  // As transport::Security::admitted_users.
};

// `self` describes the node that starts, apart from its endpoint. It will join the private nodes at
// `seeds`, and those of its own user whose beacons it hears. Empty if those admit no other user.
std::optional<AdoptedUsers> adopt_users(const transport::PrivateNode& self,
                                        const std::vector<std::string>& seeds);

}  // namespace headrace::runtime
