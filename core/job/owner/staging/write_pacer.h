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
  // When work that has arrived at `since` may write its next slice.
  MonoTime next_write(MonoTime since) const {
    return unwritten_ < kMostUnwritten && !is_behind_ ? since : since + kLongestWait;
  }
  void on_slice(Turn& turn, std::size_t bytes) {
    unwritten_ += bytes;
    unsynced_ += bytes;
    // The sync of a small write would otherwise have to flush all earlier slices.
    if (unsynced_ >= kMostUnwritten) turn.batch(Level::kDisk);
    unsynced_ %= kMostUnwritten;
    look_at_ = kNever;
    turn.read([this, bytes](const Snapshot& store) -> Continuation {
      return [this, bytes, is_behind = store.is_behind()](Turn& later) {
        unwritten_ -= bytes;
        is_behind_ = is_behind;
        if (is_behind) look_at_ = later.mono + kLookEvery;
      };
    });
  }

  // Call these two only while work is waiting.
  void end_turn(Turn& turn) {
    if (look_at_ <= turn.mono) on_slice(turn, 0);
  }
  MonoTime next_timer(MonoTime since) const { return std::min(next_write(since), look_at_); }

 private:
  static constexpr std::size_t kMostUnwritten = kPieceBytes;
  static constexpr Millis kLookEvery{2};
  // Small writes alone can keep a store behind, and must not starve the large ones.
  static constexpr Millis kLongestWait{3'000};

  std::size_t unwritten_ = 0, unsynced_ = 0;
  bool is_behind_ = false;
  MonoTime look_at_ = kNever;
};

}  // namespace headrace::job
