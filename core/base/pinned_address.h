// A pinned address has the form ID@ENDPOINT, and counts only if the node with that ID answers
// there. Workers pass their stores on in this form, because another cluster may take an address
// over. Leaves and clients accept it. Pure functions; any thread.
#pragma once

#include <string>

#include "headrace/ids.h"

namespace headrace {

struct PinnedAddress {
  NodeId node;  // Zero for an ordinary address.
  std::string address;

  static PinnedAddress split(const std::string& text) {
    const auto at = text.find('@');
    const auto id = NodeId::parse(text.substr(0, at));
    if (at == std::string::npos || !id || id->is_zero()) return {{}, text};
    return {*id, text.substr(at + 1)};
  }
  std::string text() const { return node.is_zero() ? address : node.hex() + '@' + address; }
};

}  // namespace headrace
