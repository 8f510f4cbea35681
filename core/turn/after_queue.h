// AfterQueue: things that wait for commits. None is held up by a neighbour that waits for more; those
// that wait for the same leave in the order in which they came.
//
// One thread. Cost: O(1) to add what waits for the newest commit, which is the rule.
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
  // Calls use(thing) for each whose time has come; that adds none.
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
  // Empties it.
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

  // Behind all that wait for the same commit. What waits at several levels stands in line for the
  // strongest, and for the next when that is reached.
  void insert(const After& after, Thing&& thing, const After& reached = {}) {
    auto level = kCommitLevels - 1;
    while (level > 0 && after.levels()[level] <= reached.levels()[level]) --level;
    auto& queue = queues_[level];
    auto at = queue.end();
    while (at != queue.begin() && std::prev(at)->commit(level) > after.levels()[level]) --at;
    queue.emplace(at, after, std::move(thing));
  }

  std::array<std::deque<Waiting>, kCommitLevels> queues_;  // each by commit
};

}  // namespace headrace
