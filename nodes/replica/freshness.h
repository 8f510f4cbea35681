// Freshness: records in the replica's directory up to which time the replica has all acknowledged
// work of the set. `headrace store backup` reads that time, and so needs no link to the host.
//
// Only the host's loop calls it. The file is written on a separate thread, hr-freshness, so that a
// hung disk delays no task of hr-replica.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "core/replica/replica.h"
#include "nodes/replica/directory.h"
#include "nodes/replica/task_thread.h"

namespace headrace::hosting {

class Freshness final {
 public:
  explicit Freshness(Directory directory) : directory_(std::move(directory)) {}
  ~Freshness();
  Freshness(const Freshness&) = delete;
  Freshness& operator=(const Freshness&) = delete;

  // Call it after each turn of a Replica that has a store.
  void follow(const Now& now, const replica::Replica& replica);
  // Call it when the replica closes.
  void reset();

 private:
  void write(WallTime time);

  const Directory directory_;
  TaskThread task_thread_{"hr-freshness"};
  const std::shared_ptr<std::atomic<bool>> writing_ = std::make_shared<std::atomic<bool>>(false);
  std::optional<replica::CommitPoint> awaited_;  // The replica has not applied this point yet.
  MonoTime previous_at_ = MonoTime::min();       // The time of the point before.
};

}  // namespace headrace::hosting
