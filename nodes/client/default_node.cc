#include "nodes/client/default_node.h"

#include <atomic>
#include <cstdio>
#include <string>

#include "nodes/trust/user_names.h"
#include "transport/listening/local_users.h"

namespace headrace::client {

void warn_of_another_users_node(const transport::Endpoint& node, std::string_view option) {
  static std::atomic<bool> warned{false};
  const auto owner = transport::listener_at(node);
  if (!owner || transport::is_trusted_user(*owner)) return;
  if (warned.exchange(true)) return;
  const auto line = "headrace: warning: the node at " + node.text() + " belongs to user " +
                    runtime::name_of_user(*owner) + "; name the node that you mean with " +
                    std::string(option) + " or $HEADRACE_NODE\n";
  std::fputs(line.c_str(), stderr);
}

}  // namespace headrace::client
