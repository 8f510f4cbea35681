// StoreGeneration: decides whether this store is current, or a restored copy has replaced it.
//
// A store begins in generation 0. When its data directory appears at a new place, the store takes a
// generation above every one that it knows of. Other nodes remember the highest generation of each
// store. A store that learns of a higher one than its own is superseded, permanently.
//
//   same place        asks --> runs --> superseded, whenever it learns of a higher generation
//   new place         held, until no duplicate was seen for a while --> runs in a new generation
//   new place, moved  runs in a new generation at once; raises it again while it still asks
//
// A held copy announces no generation, so a backup that is opened by mistake supersedes no store.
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

  // Call once, before anything else. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& store, Start start);
  // Another node has recorded `generation` for this store.
  void learn(Turn& turn, std::uint64_t generation);
  // Call once a turn, after learn(), from the first turn in which the node can send messages. All
  // waits count from then, since a large store takes long to open. `informed` means that the node's
  // shared records are up to date. `has_twin` means that another node has the same identity.
  void advance(Turn& turn, bool informed, bool has_twin);
  // The node's loop was stalled, so the node has received nothing for that long.
  void held_up(Nanos duration);
  MonoTime next_timer() const { return std::min(asks_until_, held_until_); }

  // The generation that the node announces. Empty while the store is held.
  std::optional<std::uint64_t> stated() const;
  // The store does not know yet whether a copy has replaced it.
  bool is_asking() const { return start_.knows_stores && asks_; }
  // Nothing may be dispatched, sent, handled or fired.
  bool is_held() const { return is_held_copy() || is_superseded(); }
  bool is_held_copy() const { return held_copy_; }
  bool is_superseded() const { return !is_held_copy() && highest_ > own_; }

 private:
  void take_new_generation(Turn& turn);

  Start start_;
  std::uint64_t own_ = 0;
  std::uint64_t highest_ = 0;  // The highest generation that this store has had or learned of.
  bool just_moved_ = false;
  bool asks_ = false;
  bool held_copy_ = false;
  bool has_twin_ = false;
  // Each is kNever unless that wait is being timed.
  MonoTime asks_until_ = kNever;
  MonoTime held_until_ = kNever;
};

}  // namespace headrace
