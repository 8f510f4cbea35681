// WritePacer: makes large adds and results wait for the store, so that small writes need not wait.
//
// The store writes in one order, so a small write waits for all bytes before it. The pacer keeps
// those bytes few, and pauses before the store would have to stop all writes. One thread.
#pragma once

#include <algorithm>

#include "core/job_store/record.h"
#include "core/turn/turn.h"

namespace headrace::job {

class WritePacer final {
 public:
  enum class Work : std::uint8_t { kAdd, kResult };

  // The other kind of work must be served first, so that both kinds take turns.
  Work last_work() const { return last_work_; }
  // When work that has arrived at `since` may write its next slice.
  MonoTime next_write(MonoTime since) const {
    // Where each sync is slow, small writes are slow anyway, and several slices must share a sync.
    const auto slices =
        std::clamp<std::int64_t>(quickest_sync_.value_or(Nanos{}) / kTimeOfSlice, 1, 32);
    return unwritten_ < kPieceBytes * static_cast<std::size_t>(slices) && !is_behind_
               ? since
               : since + kLongestWait;
  }
  void on_slice(Turn& turn, Work work, std::size_t bytes) {
    last_work_ = work;
    unwritten_ += bytes;
    unsynced_ += bytes;
    // The sync of a small write would otherwise have to flush all earlier slices.
    const bool syncs = unsynced_ >= kPieceBytes;
    if (syncs) turn.batch(Level::kDisk);
    unsynced_ %= kPieceBytes;
    look_at_ = kNever;
    turn.read([this, bytes, syncs, began = turn.mono](const Snapshot& store) -> Continuation {
      return [this, bytes, syncs, began, is_behind = store.is_behind()](Turn& later) {
        if (syncs)
          quickest_sync_ = std::min(quickest_sync_.value_or(Nanos::max()), later.mono - began);
        unwritten_ -= bytes;
        is_behind_ = is_behind;
        if (is_behind) look_at_ = later.mono + kLookEvery;
      };
    });
  }

  // Call these two only while work is waiting.
  void end_turn(Turn& turn) {
    if (look_at_ <= turn.mono) on_slice(turn, last_work_, 0);
  }
  MonoTime next_timer(MonoTime since) const { return std::min(next_write(since), look_at_); }

 private:
  static constexpr Millis kTimeOfSlice{4};
  static constexpr Millis kLookEvery{2};
  // Small writes alone can keep a store behind, and must not starve the large ones.
  static constexpr Millis kLongestWait{3'000};

  Work last_work_ = Work::kAdd;
  std::size_t unwritten_ = 0, unsynced_ = 0;
  std::optional<Nanos> quickest_sync_;
  bool is_behind_ = false;
  MonoTime look_at_ = kNever;
};

}  // namespace headrace::job
