#include "tools/cli/reach.h"

#include <algorithm>

#include "core/base/words.h"
#include "nodes/client/default_node.h"
#include "tools/cli/security_options.h"

namespace headrace::cli {

std::string complete_endpoint(std::string_view typed) {
  auto address = typed;
  if (const auto scheme = address.find("://"); scheme != std::string_view::npos) {
    if (plain_name(address.substr(0, scheme)) != "tcp") return std::string(typed);
    address.remove_prefix(scheme + 3);
  }
  if (address.ends_with('/')) address.remove_suffix(1);
  if (address.empty()) return std::string(typed);
  const std::string_view usual = kDefaultEndpoint;
  const std::string port(usual.substr(usual.rfind(':')));
  const std::string rest(address);
  if (rest.find_first_not_of("0123456789") == std::string::npos) return "tcp://127.0.0.1:" + rest;
  const auto colons = std::ranges::count(rest, ':');
  if (colons == 0 || rest.ends_with(']')) return "tcp://" + rest + port;
  return (rest.starts_with(':') && colons == 1 ? "tcp://127.0.0.1" : "tcp://") + rest;
}

std::string node_to_reach(const Options& options) {
  auto endpoint = complete_endpoint(options.text("node"));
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
