// The option `owner` holds either an endpoint, or the name or ID of a node or of a replica set.
#pragma once

#include <string_view>

namespace headrace {

// Every endpoint has a colon. A node whose name has a colon must be given by its ID.
inline bool is_node_name(std::string_view owner) {
  return !owner.empty() && owner.find(':') == std::string_view::npos;
}

}  // namespace headrace
