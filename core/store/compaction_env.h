// CompactionEnv: controls LevelDB's compactions on a disk that is nearly full.
//
// A compaction needs space for a second copy of its tables. A failed compaction makes every write
// fail, and LevelDB restarts it on opening, so nothing could be acknowledged or deleted any more.
// So the first compaction can be postponed, and the store works between two tries. Any thread.
#pragma once

#include <leveldb/env.h>

#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <string>
#include <utility>

namespace headrace {

class CompactionEnv final : public leveldb::EnvWrapper {
 public:
  // `before_table` is called whenever LevelDB begins a table file.
  CompactionEnv(leveldb::Env* below, std::function<void()> before_table)
      : EnvWrapper(below), before_table_(std::move(before_table)) {}

  // LevelDB's background work waits for this call, for at most a minute. Until then, LevelDB can
  // neither write a full buffer to a table nor close.
  void go_on();
  // Call before closing. A running compaction then fails at its next table.
  void break_off() { broken_off_ = true; }

  void Schedule(void (*function)(void*), void* argument) override;
  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override;

 private:
  const std::function<void()> before_table_;
  std::atomic<bool> broken_off_{false};
  std::once_flag once_;
  std::promise<void> go_;
  const std::future<void> going_ = go_.get_future();
};

}  // namespace headrace
