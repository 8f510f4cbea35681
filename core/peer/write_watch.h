// WriteWatch: measures how long commits have waited for their sync, and tests an idle store.
//
// It marks the newest commit, waits until that commit is synced, and then sets the next mark. So a
// turn costs two comparisons. Owned by the ProgressWatch. One thread.
#pragma once

#include <optional>

#include "core/store/meta.h"
#include "core/turn/turn.h"

namespace headrace::progress {

// A sync proves for this long that the store works. So probes cause at most one sync in this time.
inline constexpr Millis kSyncIsFresh{1'000};

class WriteWatch final {
 public:
  // After each turn, with the last commit that was submitted and the last that was synced.
  void follow(MonoTime now, CommitNumber submitted, CommitNumber synced) {
    if (waiting_since_ && synced >= mark_) {
      waiting_since_.reset();
      synced_at_ = now;
      forced_ = false;
    }
    if (!waiting_since_ && submitted > synced) {
      waiting_since_ = now;
      mark_ = submitted;
    }
  }

  // Makes a commit that changes nothing. At Level::kOs, no read has to wait for the sync.
  void probe(MonoTime now, Turn& turn, Level level) {
    if (synced_at_ && now < *synced_at_ + kSyncIsFresh) return;
    if (level == Level::kDisk ? std::exchange(forced_, true) : waiting_since_.has_value()) return;
    meta::touch(turn.batch(level));
  }

  std::optional<MonoTime> waiting_since() const { return waiting_since_; }
  std::optional<MonoTime> synced_at() const { return synced_at_; }

 private:
  CommitNumber mark_ = 0;
  std::optional<MonoTime> waiting_since_, synced_at_;
  bool forced_ = false;  // A probe has asked for a sync, which has not ended yet.
};

}  // namespace headrace::progress
