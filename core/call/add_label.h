// AddLabel: what the first sender of an add tells the owner. A forwarding node passes the label on
// unchanged, so every copy of an add has the same position.
#pragma once

#include <cstdint>

#include "headrace/ids.h"

namespace headrace::call {

struct AddLabel {
  std::uint64_t caller = 0;  // Identifies a client, or one start of a node. 0 means no label.
  // Counts the caller's adds. Each job of a joined add has a position, and this is the first.
  std::uint64_t position = 0;
  std::uint64_t oldest = 0;  // The caller repeats no add with a lower position.
  NodeId owner{};            // Only this node may store the add. Zero means any node.

  void fields(auto& f) { f.number(caller).number(position).number(oldest).later(owner, NodeId{}); }
  void append_to(auto& f) {
    f.later_if(caller != 0, [&] { f.one(*this); });
  }
};

}  // namespace headrace::call
