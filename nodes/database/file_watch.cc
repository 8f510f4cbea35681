#include "nodes/database/file_watch.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <utility>

#include "core/base/utf8.h"

namespace headrace::database {

FileWatch::File FileWatch::look_at(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0) return {};
  return {found.st_dev, found.st_ino, found.st_size,
          found.st_mtim.tv_sec * std::int64_t{1'000'000'000} + found.st_mtim.tv_nsec};
}

void FileWatch::opened(const std::string& path, const std::string& link, MonoTime now) {
  path_ = path;
  const File log = look_at(path_ + "-wal");
  in_doubt_ &= std::exchange(log_, log) == log;
  main_ = look_at(path_);
  index_ = look_at(path_ + "-shm");
  link_ = link != path && look_at(link).is(main_) ? link : "";
  settled_ = log_.inode != 0 && log_.size == 0;
  still_since_ = now;
}

// The log is looked at last, because SQLite writes to it first.
FileWatch::Change FileWatch::look(MonoTime now) {
  const File main = look_at(path_);
  const File log = look_at(path_ + "-wal");
  if (log_.inode != 0 && !log.is(log_)) return Change::kReplaced;
  // A connection that keeps a deleted index of the log sees no commit of a newer connection.
  if (index_.inode != 0 && !look_at(path_ + "-shm").is(index_)) return Change::kReplaced;
  const bool logged = std::exchange(log_, log) != log;
  if (!main.is(main_) || (!link_.empty() && !look_at(link_).is(main_))) return Change::kReplaced;
  if (logged) {
    settled_ = in_doubt_ = false;
    still_since_ = now;
  }
  if (std::exchange(main_, main) == main) return Change::kNone;
  if (settled_) return Change::kOverwritten;
  constexpr off_t kAutomaticCheckpoint = 4'096'000;  // by default, a log of this size gets one
  constexpr std::int64_t kRelaysCheckpointNs = 900'000'000;  // a later write is another relay's
  const auto after_log = main.modified_ns - log.modified_ns;
  in_doubt_ = log.size > 0 && log.size < kAutomaticCheckpoint && after_log >= 0 &&
              after_log < kRelaysCheckpointNs;
  return Change::kWritten;
}

std::optional<std::string> FileWatch::take_doubt(MonoTime now) {
  if (!in_doubt_ || !is_still(now) || std::exchange(told_doubt_, true)) return {};
  const auto path = printable(path_);
  return path +
         " was written without a commit. After PRAGMA wal_checkpoint, ignore this. Only if you "
         "have copied a backup over the file, remove " +
         path + "-wal and " + path + "-shm before any program uses it";
}

bool FileWatch::wants_checkpoint(MonoTime now) const {
  return log_.inode != 0 && !settled_ && !in_doubt_ && is_still(now);
}

void FileWatch::checkpointed(bool whole, MonoTime now) {
  settled_ = whole;
  still_since_ = now;
  if (const File main = look_at(path_); main.is(main_)) main_ = main;
}

// Python 3.11 has no switch for this, so the watch holds the read lock of SQLite's file format, as
// another connection would. SQLite itself leaves a main file alone that has moved.
void FileWatch::close_safely(const std::function<void()>& close, MonoTime now) {
  const bool restored = look(now) == Change::kReplaced || in_doubt_;
  if (!restored || log_.inode == 0 || !look_at(path_).is(main_)) return close();
  const int file = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
  struct flock shared {};
  shared.l_type = F_RDLCK;
  shared.l_whence = SEEK_SET;
  shared.l_start = 0x4000'0002;
  shared.l_len = 510;
  ::fcntl(file, F_OFD_SETLK, &shared);
  close();
  shared.l_type = F_UNLCK;
  ::fcntl(file, F_OFD_SETLK, &shared);
  // The descriptor stays open: closing it would release the locks of the application's connections.
}

Result<void> FileWatch::check_log() const {
  if (path_.empty() || log_.size == 0 || look_at(path_).is(main_) ||
      look_at(path_ + "-wal") != log_)
    return {};
  const auto path = printable(path_);
  return fail(Code::kStore, path + " was replaced or removed, but the write-ahead log of the old " +
                                "file is still there and would damage a new one. Remove " + path +
                                "-wal and " + path + "-shm");
}

}  // namespace headrace::database
