// SortedLanes: lanes in the order of their head or their rank, which no two of them share.
// Erase a lane before that key changes, and insert the lane again afterwards.
//
// Most sets hold a single lane, whose key changes with every job. The first lane is therefore
// stored in place, and only further lanes cost an allocation.
#pragma once

#include <utility>

#include "core/base/rare.h"
#include "core/base/sorted_pointers.h"

namespace headrace::job {

struct Lane;

template <typename Key>
struct LaneKey {
  Key operator()(const Lane& lane) const;  // Defined in lane.h.
};

template <typename Key>
class SortedLanes final {
 public:
  struct Entry {
    Key key{};
    Lane* lane = nullptr;  // Null if there is no such entry.
    bool operator==(const Entry&) const = default;
  };

  Entry first() const { return entry_of(first_); }
  Entry after(const Key& key) const { return entry_of(rest_->after(key)); }

  void insert(Lane* lane) {
    if (first_ == nullptr || entry_of(lane).key < first().key) std::swap(first_, lane);
    if (lane != nullptr) rest_.edit().insert(lane);
  }

  // The lane must be in the set.
  void erase(Lane* lane) {
    if (lane == first_) lane = first_ = rest_ ? rest_->first() : nullptr;
    if (lane != nullptr) rest_.edit().erase(*lane);
  }

 private:
  static Entry entry_of(Lane* lane) {
    return {lane != nullptr ? LaneKey<Key>{}(*lane) : Key{}, lane};
  }

  Lane* first_ = nullptr;
  Rare<SortedPointers<Lane*, LaneKey<Key>>> rest_;
};

}  // namespace headrace::job
