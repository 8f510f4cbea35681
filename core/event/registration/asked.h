// Asked: a request that arrived, for as long as somebody here may still answer it.
//
// The queues that took the request hold it with the event, so it ends when the last of its
// callbacks has ended or never will, whatever the reason; if an answer is missing then, the node
// that asked is told that it waits in vain. Plain state under the lock of its EventIntake.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

struct Asker {
  NodeId node;
  Incarnation life = 0;
  std::uint64_t request = 0;  // its number there
};

struct Asked {
  // `left`: askers that nobody answers. This may live longer than their owner.
  Asked(const Asker& who, std::weak_ptr<std::vector<Asker>> left)
      : asker(who), unanswered(std::move(left)) {}
  Asked(const Asked&) = delete;
  Asked& operator=(const Asked&) = delete;
  ~Asked() {
    if (open == 0) return;
    if (const auto list = unanswered.lock()) list->push_back(asker);
  }

  // Whether a callback that takes this long would answer too late. One that took long once must
  // not keep all others from being tried.
  bool is_late(MonoTime now, Nanos takes) const {
    return until != kNever && until - now <= std::min(takes, patience / 2);
  }

  const Asker asker;
  std::size_t open = 0;      // callbacks that have not answered
  MonoTime until = kNever;   // ... in time
  Nanos patience{0};         // of whoever asks, from the start
  const std::weak_ptr<std::vector<Asker>> unanswered;
};

}  // namespace headrace
