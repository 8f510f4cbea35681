#include "nodes/client/endpoint_list.h"

#include <algorithm>
#include <utility>

#include "headrace/limits/clients.h"

namespace headrace::client {

std::vector<std::string> split_endpoints(std::string_view list) {
  std::vector<std::string> items;
  for (std::size_t begin = 0; begin <= list.size();) {
    const auto end = std::min(list.find(',', begin), list.size());
    auto item = list.substr(begin, end - begin);
    while (item.starts_with(' ')) item.remove_prefix(1);
    while (item.ends_with(' ')) item.remove_suffix(1);
    items.emplace_back(item);
    begin = end + 1;
  }
  return items;
}

std::string join_endpoints(std::span<const std::string> endpoints) {
  std::string list;
  for (const auto& endpoint : endpoints) list += ',' + endpoint;
  return list.erase(0, 1);
}

Result<std::vector<transport::Endpoint>> endpoints_of(const ClientOptions& options) {
  auto texts = split_endpoints(options.endpoint);
  texts.insert(texts.end(), options.fallbacks.begin(), options.fallbacks.end());
  if (texts.size() > limits::kClientEndpoints) {
    return fail(Code::kInvalid, "too many endpoints: " + std::to_string(texts.size()) +
                                    "; the limit is " + std::to_string(limits::kClientEndpoints));
  }
  std::vector<transport::Endpoint> nodes;
  for (const auto& text : texts) {
    auto node = transport::Endpoint::parse(text);
    if (!node) return fail(node.error());
    if (auto good = check_dialable(*node); !good) return fail(good.error());
    if (std::ranges::find(nodes, *node) == nodes.end()) nodes.push_back(std::move(*node));
  }
  return nodes;
}

}  // namespace headrace::client
