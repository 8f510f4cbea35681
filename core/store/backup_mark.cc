#include "core/store/backup_mark.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string>
#include <utility>

#include "core/store/files.h"

namespace headrace {
namespace {

constexpr const char* kBackupMarkName = "last-backup";
constexpr const char* kUnusedBackupFile = "unused-backup";

// Root may run the backup in a directory of the node's user. The file is therefore always created,
// so that no link is followed, and gets the owner of the directory.
bool write_backup_mark(const std::filesystem::path& file, const std::string& text) {
  ::unlink(file.c_str());
  const int fd = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return false;
  struct stat directory {};
  const bool written =
      ::stat(file.parent_path().c_str(), &directory) == 0 &&
      (::geteuid() != 0 || ::fchown(fd, directory.st_uid, directory.st_gid) == 0) &&
      ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      ::fsync(fd) == 0;
  const int error = errno;
  ::close(fd);
  errno = error;
  return written;
}

std::optional<WallTime> read_backup_mark(const std::filesystem::path& file) {
  const int fd = ::open(file.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return {};
  std::array<char, 64> buffer{};
  const auto size = ::read(fd, buffer.data(), buffer.size());
  ::close(fd);
  if (size <= 0) return {};
  const std::string_view text(buffer.data(), static_cast<std::size_t>(size));
  const auto time = parse_rfc3339(text.substr(0, text.find('\n')));
  return time ? std::optional(*time) : std::nullopt;
}

}  // namespace

Result<void> note_backup(const std::filesystem::path& data, WallTime began) {
  const auto file = data / kBackupMarkName;
  const auto unfinished = std::filesystem::path(file) += ".new";
  if (write_backup_mark(unfinished, format_rfc3339(began) + '\n') &&
      ::rename(unfinished.c_str(), file.c_str()) == 0) {
    sync_path(data);
    return {};
  }
  const std::string cause = std::strerror(errno);
  ::unlink(unfinished.c_str());
  return fail(Code::kStore, "cannot write " + file.string() + ": " + cause);
}

BackupMark::BackupMark(const std::filesystem::path& data) : file_(data / kBackupMarkName) {}

std::optional<WallTime> BackupMark::time() {
  std::error_code missing;
  const auto modified = std::filesystem::last_write_time(file_, missing);
  if (std::exchange(modified_, modified) != modified) time_ = read_backup_mark(file_);
  return time_;
}

Result<void> mark_unused_backup(const std::filesystem::path& backup) {
  const auto mark = backup / kUnusedBackupFile;
  std::error_code error;
  if (std::filesystem::copy_file(backup / "db" / "CURRENT", mark, error)) return {};
  return fail(Code::kStore, "cannot write " + mark.string() + ": " + error.message());
}

void unmark_unused_backup(const std::filesystem::path& data) {
  std::error_code ignored;
  std::filesystem::remove(data / kUnusedBackupFile, ignored);
}

bool is_unused_backup(const std::filesystem::path& data) {
  const auto mark = read_file(data / kUnusedBackupFile);
  return mark && mark == read_file(data / "db" / "CURRENT");
}

}  // namespace headrace
