// A plain node that joins a private node would pass on the calls of every user of the machine. So a
// node without a choice of its own admits the same users as that node.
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
// `seeds`, and those of its own user whose beacons it hears.
std::optional<AdoptedUsers> adopt_users(const transport::PrivateNode& self,
                                        const std::vector<std::string>& seeds);

}  // namespace headrace::runtime
