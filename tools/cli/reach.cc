#include "tools/cli/reach.h"

#include <unistd.h>

#include <iostream>

#include "nodes/trust/user_names.h"
#include "tools/cli/security_options.h"
#include "transport/local_users.h"

namespace headrace::cli {

std::string node_to_reach(const Options& options) {
  // Lower IDs belong to root and to services, whose daemons are meant for the whole machine.
  constexpr uid_t kFirstOrdinaryUser = 1000;
  auto endpoint = options.text("node");
  if (options.names_node()) return endpoint;
  const auto owner = transport::listener_at(transport::Endpoint::parse(endpoint).value());
  if (owner && *owner >= kFirstOrdinaryUser && *owner != ::geteuid()) {
    std::cerr << "headrace: warning: the node at " + endpoint + " belongs to user " +
                     runtime::name_of_user(*owner) +
                     "; name the node that you mean with --node or $HEADRACE_NODE\n";
  }
  return endpoint;
}

Result<Client> reach(const Options& options) {
  auto credential = credential_path(options);
  if (!credential) return fail(credential.error());
  return Client::connect({.endpoint = node_to_reach(options),
                          .credential = std::move(*credential),
                          .migrate = options.has("migrate"),
                          .insecure = options.has("insecure")});
}

int ended(const Options& options, const Error& error) {
  return error.code == Code::kInvalid ? options.wrong(error.message) : failure(error);
}

}  // namespace headrace::cli
