#include "core/engine/store_generation.h"

#include <algorithm>
#include <utility>

#include "core/base/words.h"
#include "core/store/meta.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

// Two suspicion timeouts. By then, any other node with this identity has sent a message.
constexpr Millis kCopyHeldFor{10'000};

}  // namespace

Result<void> StoreGeneration::open(Turn& turn, const Snapshot& store, Start start) {
  start_ = std::move(start);
  const auto stored = meta::generation(store);
  if (!stored) return fail(stored.error());
  own_ = stored->own;
  highest_ = stored->highest;
  asks_ = true;
  if (!meta::has_moved(store, start_.place, start_.moved)) {
    if (!start_.place.empty()) meta::set_place(turn.batch(Level::kDisk), start_.place);
  } else if (start_.moved) {
    just_moved_ = true;
    take_new_generation(turn);
  } else {
    held_copy_ = true;
    turn.note(
        LogCode::warning("store.copy_detected"),
        "this data directory was copied, restored or moved; pausing jobs and durable events for at "
        "least " +
            format_duration(kCopyHeldFor) +
            " to check that the original node is not running; if you know that it is not, start "
            "with "
            "--moved (Python: moved=True)");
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
  if (just_moved_ && asks_) return take_new_generation(turn);
  meta::set_generation(turn.batch(Level::kDisk), {own_, highest_});
}

void StoreGeneration::advance(Turn& turn, bool informed, bool has_twin) {
  if (asks_) {
    asks_until_ = std::min<MonoTime>(asks_until_, turn.mono + kAskFor);
    const bool answered = informed && start_.knows_stores;
    asks_ = !answered && !is_superseded() && turn.mono < asks_until_;
    if (!asks_) asks_until_ = kNever;
  }
  if (!held_copy_) return;
  const bool had_twin = std::exchange(has_twin_, has_twin);
  if (has_twin || had_twin || held_until_ == kNever) held_until_ = turn.mono + kCopyHeldFor;
  if (turn.mono < held_until_) return;
  held_copy_ = false;
  held_until_ = kNever;
  take_new_generation(turn);
}

void StoreGeneration::held_up(Nanos duration) {
  for (MonoTime* until : {&asks_until_, &held_until_}) {
    if (*until != kNever) *until += duration;
  }
}

std::optional<std::uint64_t> StoreGeneration::stated() const {
  return is_held() ? std::nullopt : std::optional(own_);
}

}  // namespace headrace
