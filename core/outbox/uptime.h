// Uptime measures how long a store has been open since a given time of the store's clock.
//
// The store's clock learns from the wall clock how long the store was closed. A start with a wrong
// date therefore looks like decades of absence, and nothing can tell it from a real one. Waiting
// events expire by uptime, which only the monotonic clock advances.
//
// Owned by Lines and called by one thread. Every error makes an event look younger than it is.
#pragma once

#include <vector>

#include "core/store/store.h"
#include "core/turn/turn.h"

namespace headrace::outbox {

class Uptime final {
 public:
  // A crash loses at most this much uptime.
  static constexpr std::chrono::minutes kSaveEvery{1};

  // `time` is always the present time of the store's clock. Fails with kStore.
  Result<void> open(const Snapshot& store, Micros time);
  Micros since(Micros stamp, Micros time) const { return at(time) - at(stamp); }
  // Call it while events are ageing, at least every kSaveEvery. It writes no more often than that.
  void keep_saved(Turn& turn, Micros time);
  // For the end of the node. It writes nothing if no event has aged since the start.
  void save_last(Turn& turn, Micros time);

 private:
  struct Opening {
    Micros time{};
    Micros uptime{};  // of all openings before
  };

  Micros at(Micros time) const;
  void thin_out();
  void save(Turn& turn, Micros time);

  std::vector<Opening> openings_{Opening{}};  // ascending; the last is the present one
  std::optional<Micros> saved_at_;
};

}  // namespace headrace::outbox
