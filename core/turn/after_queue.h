// AfterQueue: items that wait for commits. No item is delayed by another item that waits for more.
// Items with the same condition leave in the order in which they came.
//
// One thread. Adding an item that waits for the newest commit, the usual case, costs O(1).
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <utility>

#include "core/turn/after.h"

namespace headrace {

template <typename Thing>
class AfterQueue final {
 public:
  void add(const After& after, Thing&& thing) { insert(after, std::move(thing)); }
  // Removes each item whose condition is met, and calls use(item). `use` must not add items.
  template <typename Use>
  void pass(const After& reached, Use&& use) {
    for (std::size_t level = 0; level < kCommitLevels; ++level) {
      auto& queue = queues_[level];
      while (!queue.empty() && queue.front().commit(level) <= reached.levels()[level]) {
        Waiting& first = queue.front();
        if (first.after.met(reached)) {
          use(std::move(first.thing));
        } else {
          insert(first.after, std::move(first.thing), reached);
        }
        queue.pop_front();
      }
    }
  }
  template <typename If>
  void erase_if(If&& match) {
    for (auto& queue : queues_) {
      std::erase_if(queue, [&](const Waiting& waiting) { return match(waiting.thing); });
    }
  }
  // Removes all items, and calls use(item) for each.
  template <typename Use>
  void drain(Use&& use) {
    for (auto& queue : queues_) {
      for (auto& waiting : std::exchange(queue, {})) use(std::move(waiting.thing));
    }
  }

 private:
  struct Waiting {
    Waiting(const After& what, Thing&& which) : after(what), thing(std::move(which)) {}
    After after;
    Thing thing;

    CommitNumber commit(std::size_t level) const { return after.levels()[level]; }
  };

  // Inserts after all items that wait for the same commit. An item that waits at several levels is
  // queued for the strongest level first, and for the next level when that one is reached.
  void insert(const After& after, Thing&& thing, const After& reached = {}) {
    auto level = kCommitLevels - 1;
    while (level > 0 && after.levels()[level] <= reached.levels()[level]) --level;
    auto& queue = queues_[level];
    auto at = queue.end();
    while (at != queue.begin() && std::prev(at)->commit(level) > after.levels()[level]) --at;
    queue.emplace(at, after, std::move(thing));
  }

  std::array<std::deque<Waiting>, kCommitLevels> queues_;  // Each is sorted by commit.
};

}  // namespace headrace
