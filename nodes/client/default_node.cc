#include "nodes/client/default_node.h"

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <string>

#include "nodes/trust/user_names.h"
#include "transport/listening/local_users.h"

namespace headrace::client {

void warn_of_another_users_node(const transport::Endpoint& node, std::string_view option) {
  // Lower IDs belong to root and to services, whose daemons are meant for the whole machine.
  constexpr uid_t kFirstOrdinaryUser = 1000;
  static std::atomic<bool> warned{false};
  const auto owner = transport::listener_at(node);
  if (!owner || *owner < kFirstOrdinaryUser || *owner == ::geteuid()) return;
  if (warned.exchange(true)) return;
  const auto line = "headrace: warning: the node at " + node.text() + " belongs to user " +
                    runtime::name_of_user(*owner) + "; name the node that you mean with " +
                    std::string(option) + " or $HEADRACE_NODE\n";
  std::fputs(line.c_str(), stderr);
}

}  // namespace headrace::client
