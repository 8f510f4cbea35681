#include "tools/cli/reach.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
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

std::string complete_endpoints(std::string_view typed) {
  auto endpoints = client::split_endpoints(typed);
  for (auto& endpoint : endpoints) endpoint = complete_endpoint(endpoint);
  return client::join_endpoints(endpoints);
}

std::string listen_option(const Options& options, const std::string& name) {
  const auto typed = options.text_or_empty(name);
  const bool has_port = typed.find(':') != std::string::npos;
  return has_port && typed.find("://") == std::string::npos ? complete_endpoint(typed) : typed;
}

namespace {

// Empty if `name` from --node is no member, or if no node answers at the default endpoint.
std::string endpoint_of_named_member(const Options& options, const std::string& name) {
  const bool is_address = name == "localhost" || name.find(':') != std::string::npos ||
                          (name.size() < 8 && name.find_first_not_of("0123456789") == std::string::npos) ||
                          transport::Endpoint{name}.is_numeric();
  if (!options.given("node") || is_address) return "";
  const char* named = std::getenv("HEADRACE_NODE");
  const bool is_default = named == nullptr || *named == '\0';
  const auto usual = complete_endpoints(is_default ? kDefaultEndpoint : named);
  if (is_default) {
    client::warn_of_another_users_node(transport::Endpoint::parse(usual).value(), "--node");
  }
  const auto member = reach_at(options, usual)
                          .and_then([](Client client) { return client.members(); })
                          .and_then([&](const auto& all) { return find_member(all, name); });
  if (!member && member.error().code == Code::kInvalid) print_warning(member.error().message);
  return member ? member->endpoint : "";
}

}  // namespace

std::string node_to_reach(const Options& options) {
  auto nodes = client::split_endpoints(options.text("node"));
  for (auto& node : nodes) {
    const auto member = endpoint_of_named_member(options, node);
    node = member.empty() ? complete_endpoint(node) : member;
  }
  auto endpoint = client::join_endpoints(nodes);
  if (!options.names_node()) {
    client::warn_of_another_users_node(transport::Endpoint::parse(endpoint).value(), "--node");
  }
  return endpoint;
}

Result<Client> reach(const Options& options) { return reach_at(options, node_to_reach(options)); }

Result<ClientOptions> client_options(const Options& options, std::string endpoint, Millis timeout) {
  auto credential = credential_path(options);
  if (!credential) return fail(credential.error());
  return ClientOptions{.endpoint = std::move(endpoint),
                       .timeout = timeout,
                       .credential = std::move(*credential),
                       .migrate = options.has("migrate"),
                       .insecure = options.has("insecure")};
}

Result<Client> reach_at(const Options& options, std::string endpoint, Millis timeout) {
  return client_options(options, std::move(endpoint), timeout).and_then(Client::connect);
}

int ended(const Options& options, const Error& error) {
  return error.code == Code::kInvalid ? options.wrong(error.message) : failure(error);
}

}  // namespace headrace::cli
