#include "nodes/client/endpoint_list.h"

#include <algorithm>
#include <utility>

#include "core/base/pinned_address.h"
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

std::string address_text(const std::string& endpoint) {
  return endpoint == kOwnEndpoint ? std::string(kDefaultEndpoint) : endpoint;
}

Result<std::vector<transport::Endpoint>> endpoints_of(const ClientOptions& options,
                                                      std::vector<NodeId>* pins) {
  auto texts = transport::split_addresses(address_text(options.endpoint));
  texts.insert(texts.end(), options.fallbacks.begin(), options.fallbacks.end());
  if (texts.size() > limits::kClientEndpoints) {
    return fail(Code::kInvalid, "too many endpoints: " + std::to_string(texts.size()) +
                                    "; the limit is " + std::to_string(limits::kClientEndpoints));
  }
  std::vector<transport::Endpoint> nodes;
  for (const auto& text : texts) {
    const auto [pin, address] = PinnedAddress::split(text);
    auto node = transport::parse_address(address);
    if (!node) return fail(node.error());
    if (auto good = check_dialable(*node); !good) return fail(good.error());
    if (std::ranges::find(nodes, *node) != nodes.end()) continue;
    nodes.push_back(std::move(*node));
    if (pins != nullptr) pins->push_back(pin);
  }
  return nodes;
}

ClientOptions with_stores_of_worker(ClientOptions options, const char* variable) {
  if (variable == nullptr) return options;
  std::vector<std::string> seeds, stores;
  for (const auto& one : transport::split_addresses(variable))
    (PinnedAddress::split(one).node.is_zero() ? seeds : stores).push_back(one);
  const auto own = endpoints_of(options);
  const auto workers = endpoints_of({.endpoint = join_endpoints(seeds)});
  if (!own || !workers || !std::ranges::is_permutation(*own, *workers)) return options;
  for (const auto& store : stores) {
    options.fallbacks.push_back(store);
    if (!endpoints_of(options)) options.fallbacks.pop_back();
  }
  return options;
}

Result<void> check_owner(const std::string& owner) {
  if (owner.empty()) return {};
  if (is_node_name(owner) && runtime::check_node_name(owner)) return {};
  return fail(Code::kInvalid, "invalid owner " + shown(owner) +
                                  ": give the name or ID of a replica set or of a node");
}

}  // namespace headrace::client
