#include "tools/cli/reach.h"

#include "nodes/client/default_node.h"
#include "tools/cli/security_options.h"

namespace headrace::cli {

std::string node_to_reach(const Options& options) {
  auto endpoint = options.text("node");
  if (!options.names_node()) {
    client::warn_of_another_users_node(transport::Endpoint::parse(endpoint).value(), "--node");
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
