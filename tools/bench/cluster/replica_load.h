// SteadyLoad: adds jobs at a fixed rate on a thread of its own, and notes when each add was due.
//
// The producer of a ReplicaRig owns it. The functions throw on failure, like must().
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include "tools/bench/cluster/replica_rig.h"

namespace headrace::bench {

class SteadyLoad final {
 public:
  SteadyLoad(const ReplicaRig& rig, Node& producer, std::uint64_t per_second, std::uint32_t window);
  ~SteadyLoad();
  SteadyLoad(const SteadyLoad&) = delete;
  SteadyLoad& operator=(const SteadyLoad&) = delete;

  // Waits for the first job that is due after `time_ns`, and returns when that job started.
  std::int64_t next_start_after(std::int64_t time_ns) const;
  // Waits for the jobs that were due from `time_ns` until now, and returns the longest time in
  // seconds for which one of them waited.
  double longest_wait_since(std::int64_t time_ns) const;
  // Stops adding, and waits until all jobs have run.
  void finish();

 private:
  Result<void> add_until_stopped(Node& producer, std::uint32_t window);
  std::int64_t due_ns(std::uint64_t number) const;
  std::uint64_t first_due_after(std::int64_t time_ns) const;
  std::int64_t await_start(std::uint64_t number) const;

  const ReplicaRig& rig_;
  const double interval_ns_;
  const std::int64_t began_ns_ = now_ns();
  std::atomic<bool> stop_{false};
  std::atomic<bool> ended_{false};
  std::uint64_t added_ = 0;  // Other threads read these two only after `ended_`.
  Result<void> outcome_;
  std::thread thread_;
};

}  // namespace headrace::bench
