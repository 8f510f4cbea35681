#include "core/peer/store_generation.h"

#include <algorithm>
#include <utility>

#include "core/store/meta.h"
#include "headrace/limits.h"

namespace headrace {
namespace {

// Two suspicions. By then, any other node with this identity has spoken.
constexpr Millis kCopyHeldFor{10'000};
constexpr Millis kLookForTwin{100};

}  // namespace

Result<void> StoreGeneration::open(Turn& turn, const Snapshot& store, Start start) {
  start_ = std::move(start);
  const auto stored = meta::generation(store);
  if (!stored) return fail(stored.error());
  own_ = stored->own;
  highest_ = stored->highest;
  asks_until_ = turn.mono + kAskFor;
  if (!meta::has_moved(store, start_.place, start_.moved)) {
    if (!start_.place.empty()) meta::set_place(turn.batch(Level::kDisk), start_.place);
  } else if (start_.moved) {
    just_moved_ = true;
    take_new_generation(turn);
  } else {
    held_until_ = turn.mono + kCopyHeldFor;
    turn.note(
        "the data directory was copied, restored or moved: jobs and durable events are held until "
        "no other node has had its identity for " +
        format_duration(kCopyHeldFor) + "; the option `moved` spares that");
  }
  return {};
}

// The clock orders two restores of one backup that cannot ask anybody. It never decides between an
// original and its copy, because only a store that has moved gets here.
void StoreGeneration::take_new_generation(Turn& turn) {
  own_ = highest_ = std::min(meta::next_incarnation(highest_, turn.wall), limits::kIncarnations);
  meta::set_generation(turn.batch(Level::kDisk), {own_, highest_});
  meta::set_place(turn.batch(Level::kDisk), start_.place);
}

void StoreGeneration::learn(Turn& turn, std::uint64_t generation) {
  if (generation <= highest_) return;
  highest_ = generation;
  // An earlier restore has had that generation, and the backup is too old to know it.
  if (just_moved_ && asks_until_ != kNever) return take_new_generation(turn);
  meta::set_generation(turn.batch(Level::kDisk), {own_, highest_});
}

void StoreGeneration::advance(Turn& turn, bool informed, bool has_twin) {
  const bool answered = informed && start_.knows_stores;
  if (answered || is_superseded() || turn.mono >= asks_until_) asks_until_ = kNever;
  if (is_held_copy() && has_twin) held_until_ = turn.mono + kCopyHeldFor;
  if (turn.mono < held_until_) return;
  held_until_ = kNever;
  take_new_generation(turn);
}

MonoTime StoreGeneration::next_timer(MonoTime now) const {
  return std::min(asks_until_, is_held_copy() ? now + kLookForTwin : kNever);
}

std::optional<std::uint64_t> StoreGeneration::stated() const {
  return is_held_copy() ? std::nullopt : std::optional(own_);
}

}  // namespace headrace
