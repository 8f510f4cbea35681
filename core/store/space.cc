#include "core/store/space.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace headrace {
namespace {

constexpr std::uint64_t kReservedInodes = 64;  // Enough for the files of a compaction.
constexpr std::uint64_t kFewInodes = 10'000;

bool is_fuse(const std::filesystem::path& path) {
  constexpr int kFuseType = 0x65735546;  // The headers of Linux 5.14 lack FUSE_SUPER_MAGIC.
  struct statfs about {};
  return ::statfs(path.c_str(), &about) == 0 && about.f_type == kFuseType;
}

}  // namespace

bool DiskSpace::has_few_inodes() const { return free_inodes < std::min(inodes / 5, kFewInodes); }

Result<DiskSpace> disk_space(const std::filesystem::path& path) {
  struct statvfs about {};
  if (::statvfs(path.c_str(), &about) != 0) {
    return fail(Code::kStore,
                "cannot ask for the free space at " + path.string() + ": " + std::strerror(errno));
  }
  // A FUSE driver that does not count free inodes reports 0.
  if (about.f_favail == 0 && about.f_files > 0 && is_fuse(path)) about.f_files = 0;
  return DiskSpace{about.f_blocks * about.f_frsize, about.f_bavail * about.f_frsize, about.f_files,
                   about.f_favail};
}

std::uint64_t size_of_files(const std::filesystem::path& folder) {
  std::uint64_t bytes = 0;
  std::error_code unread, gone;
  for (std::filesystem::directory_iterator at(folder, unread), end; !unread && at != end;
       at.increment(unread)) {
    if (const auto size = at->file_size(gone); !gone) bytes += size;
  }
  return bytes;
}

std::uint64_t nearly_full_below(std::uint64_t total) {
  constexpr std::uint64_t kLeast = 256 << 20, kMost = std::uint64_t{5} << 30;
  return std::clamp(total / 20, std::min(total / 5, kLeast), kMost);
}

SpaceGuard::SpaceGuard(std::filesystem::path directory, std::uint64_t reserve,
                       std::uint64_t ballast, SpaceProbe probe, Log note, std::chrono::seconds quiet)
    : directory_(std::move(directory)),
      ballast_file_(directory_ / "ballast"),
      reserve_(reserve),
      probe_(std::move(probe)),
      note_(std::move(note)),
      quiet_until_(std::chrono::steady_clock::now() + quiet),
      ballast_(ballast) {
  std::error_code missing;
  const auto size = std::filesystem::file_size(ballast_file_, missing);
  ballast_laid_ = !missing && ballast_ > 0 && size >= ballast_;
  if (!ballast_laid_) drop_ballast();  // of another size, or half laid
  const auto space = probe_(directory_);
  if (space && space->free < std::min(reserve_, space->total / 10)) drop_ballast();
}

Result<DiskSpace> SpaceGuard::look() {
  const auto space = probe_(directory_);
  if (!space) return space;
  total_.store(space->total, std::memory_order_relaxed);
  free_.store(space->free, std::memory_order_relaxed);
  few_inodes_.store(space->has_few_inodes(), std::memory_order_relaxed);
  const std::lock_guard lock(mutex_);
  const auto reserve = std::min(reserve_, space->total / 10);
  if (ballast_laid_ && space->free < reserve / 2) {
    drop_ballast();
    room_ = false;
    log_change(*space, reserve + reserve / 4 + ballast_);
    return probe_(directory_);
  }
  const auto owed = ballast_laid_ ? 0 : ballast_;
  const auto free = space->free - std::min(space->free, owed);
  spare_.store(free - std::min(free, reserve), std::memory_order_relaxed);
  const auto with_margin = [this](std::uint64_t least) { return least + (room_ ? 0 : least / 4); };
  room_ = free >= with_margin(reserve) &&
          space->free_inodes >= with_margin(std::min(kReservedInodes, space->inodes / 10));
  if (room_ && owed > 0) lay_ballast();
  log_change(*space, reserve + reserve / 4 + owed);
  return space;
}

// `needed`: the free space at which a full store has room again.
void SpaceGuard::log_change(const DiskSpace& space, std::uint64_t needed) {
  auto low = nearly_full_below(space.total);
  if (logged_ != Fill::kFine) low += low / 4;  // Space that hovers at the limit is logged once.
  const bool is_low = space.free < low || space.has_few_inodes();
  const auto fill = !room_ ? Fill::kFull : is_low ? Fill::kNearlyFull : Fill::kFine;
  if (fill == Fill::kNearlyFull && std::chrono::steady_clock::now() < quiet_until_) return;
  quiet_until_ = {};
  const auto before = std::exchange(logged_, fill);
  if (fill == before || !note_) return;
  const auto megabytes = [](std::uint64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; };
  const auto disk = "the disk of " + directory_.string();
  const auto inodes = space.has_few_inodes() ? " and " + std::to_string(space.free_inodes) + " inodes" : "";
  const auto free = " (" + megabytes(space.free) + " of " + megabytes(space.total) + inodes + " free)";
  const auto missing = space.free < needed ? megabytes(needed + (1 << 20)) : "more inodes";
  if (fill == Fill::kFull) {
    return note_(LogCode::error("store.disk_full"),
                 disk + " is full" + free + "; new jobs and durable events are refused and " +
                     "schedules wait until " + missing + " are free");
  }
  if (before == Fill::kFull || fill == Fill::kFine) {
    note_(LogCode::info("store.disk_recovered"),
          disk + " has room again" + free + (before == Fill::kFull ? "; new work is accepted" : ""));
  }
  if (fill == Fill::kNearlyFull)
    note_(LogCode::warning("store.disk_nearly_full"), disk + " is nearly full" + free);
}

void SpaceGuard::lay_ballast() {
  const int fd = ::open(ballast_file_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return;
  const bool laid = ::fallocate(fd, 0, 0, static_cast<off_t>(ballast_)) == 0;
  const int error = errno;
  ::close(fd);
  if (laid) {
    ballast_laid_ = true;
    return;
  }
  ::unlink(ballast_file_.c_str());
  if (error == EOPNOTSUPP) ballast_ = 0;
}

void SpaceGuard::give_up_ballast() {
  const std::lock_guard lock(mutex_);
  drop_ballast();
}

void SpaceGuard::drop_ballast() {
  ::unlink(ballast_file_.c_str());
  ballast_laid_ = false;
}

void SpaceGuard::metrics(MetricList& out) const {
  out.gauge("headrace_store_disk_size_bytes", total_, "The size of the store's file system.");
  out.gauge("headrace_store_disk_free_bytes", free_,
            "Free space on the store's file system.");
  out.gauge("headrace_store_disk_nearly_full", free_ < nearly_full_below(total_) || few_inodes_ ? 1 : 0,
            "1 if the store's file system has little space left, otherwise 0.");
  out.gauge("headrace_store_full", room() ? 0 : 1,
            "1 if the store refuses new work for lack of disk space, otherwise 0.");
}

}  // namespace headrace
