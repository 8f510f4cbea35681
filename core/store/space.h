// SpaceGuard: says "full" long before the disk does, and keeps a ballast for getting out of it.
//
// Below `reserve` of free space there is no room for new work; a quarter more than that must be
// free before there is room again. The ballast is a preallocated file. It is given up when free
// space falls below half the reserve, or below the reserve at open, so that a store on a full disk
// can still open, acknowledge and delete; its space never counts as room, and it is laid down again
// as soon as there is room. On a small file system the reserve is a tenth of it. look() may block
// on the disk; any thread. look() logs when the disk becomes nearly full or full, and when it recovers.
// A disk that has almost no free inodes is full too.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "headrace/error.h"

namespace headrace {

struct DiskSpace {
  std::uint64_t total = 0;
  std::uint64_t free = 0;  // for us: without what is kept for the superuser
  std::uint64_t inodes = 0, free_inodes = 0;  // Both are 0 if the file system has no such limit.

  bool has_few_inodes() const;  // The disk then counts as nearly full.
};
// A disk of this size is nearly full when less than the result is free.
std::uint64_t nearly_full_below(std::uint64_t total);
using SpaceProbe = std::function<Result<DiskSpace>(const std::filesystem::path&)>;

Result<DiskSpace> disk_space(const std::filesystem::path& path);  // the SpaceProbe of real disks
// The size of the files directly in `folder`. Files that cannot be read count as empty.
std::uint64_t size_of_files(const std::filesystem::path& folder);

class SpaceGuard final {
 public:
  // Gives the ballast up where the store could not open otherwise. 0 bytes: no reserve, no ballast.
  // A disk that is nearly full from the start is logged only after `quiet`, so that a short program
  // does not repeat the warning at each run.
  SpaceGuard(std::filesystem::path directory, std::uint64_t reserve, std::uint64_t ballast,
             SpaceProbe probe, Log note = {}, std::chrono::seconds quiet = std::chrono::minutes{1});

  Result<DiskSpace> look();  // kStore if the file system does not answer; room() stays as it was
  bool room() const { return room_.load(std::memory_order_relaxed); }
  std::uint64_t spare_bytes() const { return spare_.load(std::memory_order_relaxed); }  // Above the reserve.
  void give_up_ballast();  // For a store that cannot open. look() lays it down again once there is room.
  void metrics(MetricList& out) const;  // as of the last look()

 private:
  enum class Fill : std::uint8_t { kFine, kNearlyFull, kFull };

  void log_change(const DiskSpace& space, std::uint64_t needed);
  void lay_ballast();
  void drop_ballast();

  const std::filesystem::path directory_;
  const std::filesystem::path ballast_file_;
  const std::uint64_t reserve_;
  const SpaceProbe probe_;
  const Log note_;
  std::mutex mutex_;
  std::chrono::steady_clock::time_point quiet_until_;  // guarded by mutex_
  Fill logged_ = Fill::kFine;  // guarded by mutex_
  std::uint64_t ballast_;      // guarded by mutex_; 0 where the file system cannot preallocate
  bool ballast_laid_ = false;  // guarded by mutex_
  std::atomic<bool> room_{true}, few_inodes_{false};
  std::atomic<std::uint64_t> total_{0}, free_{0}, spare_{UINT64_MAX};
};

}  // namespace headrace
