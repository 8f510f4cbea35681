// CompactionEnv: compactions on a disk that is nearly full.
//
// A compaction needs space for a second copy of its tables. One that fails makes every write fail,
// and LevelDB begins it again as soon as it is opened: nothing could be acknowledged or deleted any
// more. So the first one can be put off, and the store works between two tries. Any thread.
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
  // `before_table` is called whenever one is begun.
  CompactionEnv(leveldb::Env* below, std::function<void()> before_table)
      : EnvWrapper(below), before_table_(std::move(before_table)) {}

  // Until this is called, for a minute at most, LevelDB does nothing in the background: it can't
  // write a full buffer to a table either, nor close.
  void go_on();
  // Before closing: a compaction fails at its next table.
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
