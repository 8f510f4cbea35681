// Whether this node's store is the current one under its identity, or an outdated twin of a copy.
//
// A store begins in generation 0. When its data directory turns up at a new place, the store takes
// a generation above every one that it has heard of. Other nodes remember the highest generation of
// each store. A store that hears of a higher one than its own is superseded, permanently.
//
//   same place        asks --> runs --> superseded, whenever it hears of a higher generation
//   new place         held, until no twin has been seen for a while --> runs in a new generation
//   new place, moved  runs in a new generation at once; raises it again while it still asks
//
// A held copy states no generation, so a backup that is opened by mistake supersedes nobody.
//
// Owned by the StoreEngine and called by its thread. Changes go into the turn's batch.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/store/store.h"
#include "core/turn/turn.h"

namespace headrace {

class StoreGeneration final {
 public:
  struct Start {
    Bytes place{};              // Where the data directory is now; empty if that is not known.
    bool moved = false;         // The operator says that no other copy of it runs.
    bool knows_stores = false;  // There are other stores to ask.
  };
  // How long a starting node waits for the records of other stores before it dispatches.
  static constexpr Millis kAskFor{2'000};

  // Once, first. kStore.
  Result<void> open(Turn& turn, const Snapshot& store, Start start);
  // Somebody knows this store in that generation.
  void learn(Turn& turn, std::uint64_t generation);
  // Once a turn, after learn(), from the first turn in which the node can send messages. All waits
  // count from then, since a large store takes long to open. `informed`: the node's shared records
  // are up to date.
  void advance(Turn& turn, bool informed, bool has_twin);
  // The node's loop was stalled, so it has heard nothing for that long.
  void held_up(Nanos duration);
  MonoTime next_timer() const { return std::min(asks_until_, held_until_); }

  // What the node tells others. Nothing while it is held.
  std::optional<std::uint64_t> stated() const;
  // It has not heard yet whether a copy has replaced it.
  bool is_asking() const { return start_.knows_stores && asks_; }
  // Nothing may be dispatched, sent, handled or fired.
  bool is_held() const { return is_held_copy() || is_superseded(); }
  bool is_held_copy() const { return held_copy_; }
  bool is_superseded() const { return !is_held_copy() && highest_ > own_; }

 private:
  void take_new_generation(Turn& turn);

  Start start_;
  std::uint64_t own_ = 0;
  std::uint64_t highest_ = 0;  // That it has had or heard of.
  bool just_moved_ = false;
  bool asks_ = false;
  bool held_copy_ = false;
  bool has_twin_ = false;
  // Each is kNever unless that wait is being timed.
  MonoTime asks_until_ = kNever;
  MonoTime held_until_ = kNever;
};

}  // namespace headrace
