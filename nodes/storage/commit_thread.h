// CommitThread: hr-commit, the one thread that writes to the store.
//
// It takes all batches that wait, joins them into as few writes as may be, and reports how far it is. The
// last write is synced if any batch asks for kDisk. If something waits for no more than its being written
// (Commit::early), that is reported first. What is written and not synced is synced with the next
// write that is, or alone after a second.
//
// Owned by Storage. submit() by the loop; `report` is called on hr-commit and must not wait. The
// first failed write is reported and is the end: nothing later is written, since the store is dead.
// The destructor writes what was submitted, synced, and then joins.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "core/turn/actions.h"
#include "core/store/store.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {

struct CommitReport {
  CommitNumber written = 0;
  CommitNumber synced = 0;
  CommitNumber through = 0;  // up to there each has reached the level that it asked for
  std::optional<Error> failed{};
};

class CommitThread final {
 public:
  using Report = std::function<void(CommitReport)>;

  static constexpr std::chrono::seconds kSyncWithin{1};  // how long kOs may stay unsynced
  static constexpr std::chrono::seconds kLookAgain{1};   // at a full disk
  static constexpr std::chrono::seconds kIdleLook{5};

  // `look_at_disk` is called regularly, because other programs may fill the disk of an idle store, or
  // delete its files. The function returns false if the store can no longer write.
  CommitThread(Store& store, Report report, std::function<bool()> look_at_disk = {})
      : store_(store), report_(std::move(report)), look_at_disk_(std::move(look_at_disk)) {}
  ~CommitThread();
  CommitThread(const CommitThread&) = delete;
  CommitThread& operator=(const CommitThread&) = delete;

  Result<void> start();
  void submit(std::vector<Commit> commits);

 private:
  void run();
  void wait(std::unique_lock<std::mutex>& lock);
  void write(std::vector<Commit>& taken);
  void put(const WriteBatch& batch, bool sync, CommitNumber written, CommitNumber through);

  Store& store_;
  const Report report_;
  const std::function<bool()> look_at_disk_;
  std::thread thread_;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Commit> pending_;  // guarded by mutex_
  bool ending_ = false;          // guarded by mutex_

  // hr-commit's own.
  CommitReport done_;
  MonoTime sync_at_ = kNever;
  MonoTime look_at_ = look_at_disk_ ? MonoTime{} : kNever;
};

}  // namespace headrace::runtime
