#include "tools/cli/reach.h"

#include <cstdlib>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
#include "tools/cli/security_options.h"
#include "transport/address.h"
#include "transport/dialling/resolver.h"

namespace headrace::cli {

namespace {

// Empty unless `name` from --node is this machine's usual node, or a member that this node lists.
std::string endpoint_of_named_member(const Options& options, const std::string& name) {
  const bool is_address = name == "localhost" || name.find(':') != std::string::npos ||
                          (name.size() < 8 && name.find_first_not_of("0123456789") == std::string::npos) ||
                          transport::Endpoint{name}.is_numeric();
  if (!options.given("node") || is_address) return "";
  const char* named = std::getenv("HEADRACE_NODE");
  const bool is_default = named == nullptr || *named == '\0';
  constexpr Millis kLookUpWithin{2'000};  // The name may be that of a host, and the usual node may be down.
  auto usual = client_options(options, std::string(is_default ? kUnnamedEndpoint : named), kLookUpWithin)
                   .and_then(Client::connect);
  if (!usual) return "";
  auto all = usual->members();
  if (!all && usual->node_name() == name) return client::connection_of(*usual)->node().text();
  if (!all && transport::Resolver::ask_system(name).empty())
    print_warning("cannot look for a member named " + shown(name) + ", so give its address: " + all.error().message);
  if (!all) return "";
  std::erase_if(*all, [](const Member& one) { return one.leaf; });
  const auto member = find_member(*all, name);
  if (!member && member.error().code == Code::kInvalid) print_warning(member.error().message);
  return member ? member->endpoint : "";
}

}  // namespace

std::string node_to_reach(const Options& options) {
  if (!options.names_node()) return std::string(kUnnamedEndpoint);
  auto nodes = transport::split_addresses(options.text("node"));
  for (auto& node : nodes) {
    const auto member = endpoint_of_named_member(options, node);
    node = member.empty() ? transport::complete_address(node) : member;
  }
  return client::join_endpoints(nodes);
}

Result<Client> reach(const Options& options) {
  auto reached = reach_at(options, node_to_reach(options));
  if (reached && !options.has("timeout")) client::connection_of(*reached)->count_timeouts_from_progress();
  return reached;
}

Result<ClientOptions> client_options(const Options& options, std::string endpoint, Millis timeout) {
  auto credential = credential_path(options);
  if (!credential) return fail(credential.error());
  // An unset shell variable must not silently turn the demand off.
  if (options.has("owner") && options.text("owner").empty())
    return fail(Code::kInvalid, "option --owner: the name is empty; give a replica set or a node");
  return client::with_default_node({.endpoint = std::move(endpoint),
                                    .timeout = timeout,
                                    .credential = std::move(*credential),
                                    .migrate = options.has("migrate"),
                                    .insecure = options.has("insecure"),
                                    .owner = options.text_or_empty("owner")});
}

Result<Client> reach_at(const Options& options, std::string endpoint) {
  return client_options(options, std::move(endpoint)).and_then(Client::connect);
}

int ended(const Options& options, const Error& error) {
  return error.code == Code::kInvalid ? options.wrong(error.message) : failure(error);
}

}  // namespace headrace::cli
