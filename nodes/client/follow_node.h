// The rule behind options_to_join(): how a worker listens, given how the node that it joins
// listens. Pure functions; any thread.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "headrace/client.h"

namespace headrace::client {

// What options_to_join() has found out about the node and about this machine.
struct FollowedNode {
  std::string name{};
  // `host` is an address of this machine, or stands for all interfaces.
  Listening listening{};
  bool on_this_machine = true;
  uid_t own_user = 0;             // The user who runs the worker.
  bool credential_named = false;  // By the worker's options or by $HEADRACE_CREDENTIAL.
  // The path of the default credential. Empty if there is none, or if a credential is named.
  std::string default_credential{};
  // The node's host and tags if the node runs on this machine. Otherwise the name of this machine,
  // and no tags.
  std::string host{};
  std::map<std::string, std::string> tags{};
};

// Fills in the options that `worker` leaves open. kInvalid: the node could not connect to a worker
// with these options.
Result<NodeOptions> follow_node(const FollowedNode& node, NodeOptions worker);

// These two are in options_to_join.cc. The first is options_to_join(), but lets `adjust` read and
// change the facts before follow_node() gets them. The second omits the domain.
Result<NodeOptions> ask_how_to_join(std::string endpoint, NodeOptions options,
                                    const std::function<void(FollowedNode&)>& adjust);
std::string short_machine_name();

// The advice for a worker that is one of these members, if they are so many that it should be a
// leaf instead.
std::optional<Note> recommend_leaf(const std::vector<Member>& members);

// Applies with_default_node() to the endpoint and the credential of a worker.
Result<void> choose_default_node(std::string& endpoint, NodeOptions& worker);

}  // namespace headrace::client
