#include "nodes/database/file_watch.h"

#include <sys/stat.h>

#include "core/base/utf8.h"

namespace headrace::database {

FileWatch::File FileWatch::look_at(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0) return {};
  return {found.st_dev, found.st_ino, found.st_size,
          found.st_mtim.tv_sec * std::int64_t{1'000'000'000} + found.st_mtim.tv_nsec};
}

void FileWatch::opened(const std::string& path) {
  path_ = path;
  main_ = look_at(path_);
  log_ = look_at(path_ + "-wal");
}

bool FileWatch::replaced() {
  if (path_.empty()) return false;
  const File log = look_at(path_ + "-wal");
  if (!look_at(path_).is(main_) || (log_.inode != 0 && !log.is(log_))) return true;
  log_ = log;
  return false;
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
