#include "nodes/client/endpoint_list.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "core/context/owner_name.h"
#include "headrace/limits/clients.h"
#include "nodes/runtime/setup.h"
#include "transport/address.h"

namespace headrace::client {

std::string join_endpoints(std::span<const std::string> endpoints) {
  std::string list;
  for (const auto& endpoint : endpoints) list += ',' + endpoint;
  return list.erase(0, 1);
}

Result<std::vector<transport::Endpoint>> endpoints_of(const ClientOptions& options) {
  auto texts = transport::split_addresses(options.endpoint);
  texts.insert(texts.end(), options.fallbacks.begin(), options.fallbacks.end());
  if (texts.size() > limits::kClientEndpoints) {
    return fail(Code::kInvalid, "too many endpoints: " + std::to_string(texts.size()) +
                                    "; the limit is " + std::to_string(limits::kClientEndpoints));
  }
  std::vector<transport::Endpoint> nodes;
  for (const auto& text : texts) {
    auto node = transport::parse_address(text);
    if (!node) return fail(node.error());
    if (auto good = check_dialable(*node); !good) return fail(good.error());
    if (std::ranges::find(nodes, *node) == nodes.end()) nodes.push_back(std::move(*node));
  }
  return nodes;
}

Result<void> check_owner(const std::string& owner) {
  if (owner.empty()) return {};
  if (is_node_name(owner) && runtime::check_node_name(owner)) return {};
  return fail(Code::kInvalid, "invalid owner " + shown(owner) +
                                  ": give the name or ID of a replica set or of a node");
}

}  // namespace headrace::client
