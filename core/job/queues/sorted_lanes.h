// SortedLanes: lanes in the order of a key that no two of them share.
//
// Most sets hold a single lane, whose key changes with every job. The first lane is therefore
// stored in place, and only further lanes cost an allocation.
#pragma once

#include <map>
#include <utility>

#include "core/base/rare.h"

namespace headrace::job {

struct Lane;

template <typename Key>
class SortedLanes final {
 public:
  struct Entry {
    Key key{};
    Lane* lane = nullptr;  // Null if there is no such entry.
    bool operator==(const Entry&) const = default;
  };

  const Entry& first() const { return first_; }
  Entry after(const Key& key) const {
    if (!rest_) return {};
    const auto next = rest_->upper_bound(key);
    return next == rest_->end() ? Entry{} : Entry{next->first, next->second};
  }

  void insert(Entry entry) {
    if (first_.lane == nullptr || entry.key < first_.key) std::swap(first_, entry);
    if (entry.lane != nullptr) rest_.edit().emplace_hint(rest_->end(), entry.key, entry.lane);
  }

  // `key` must be in the set.
  void erase(const Key& key) {
    if (key != first_.key) {
      rest_.edit().erase(key);
    } else if (!rest_ || rest_->empty()) {
      first_ = {};
    } else {
      const auto next = rest_.edit().extract(rest_->begin());
      first_ = {next.key(), next.mapped()};
    }
  }

 private:
  Entry first_;
  Rare<std::map<Key, Lane*>> rest_;
};

}  // namespace headrace::job
