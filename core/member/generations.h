// The highest generation that is known of each store. A store's generation rises when a copy of its
// data directory is restored, so a node that states a lower one runs on outdated data.
//
// An entry outlives the store's membership. Stores that were never restored have no entry.
#pragma once

#include <cstdint>
#include <map>

#include "headrace/ids.h"
#include "headrace/limits/fields.h"

namespace headrace {

class Generations final {
 public:
  std::uint64_t of(const NodeId& store) const {
    const auto at = highest_.find(store);
    return at == highest_.end() ? 0 : at->second;
  }

  void raise(const NodeId& store, std::uint64_t generation) {
    if (generation <= of(store)) return;
    if (highest_.size() < limits::kMembers || highest_.contains(store)) {
      highest_[store] = generation;
    }
  }

 private:
  std::map<NodeId, std::uint64_t> highest_;
};

}  // namespace headrace
