#include "core/store/file_watch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>

#include "core/store/files.h"

namespace headrace {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kCopiedAtOnce = 1 << 20;

// A disk that fails to answer has not deleted the file.
bool was_not_found() { return errno == ENOENT || errno == ENOTDIR; }
bool is_missing(const std::string& name) {
  return ::access(name.c_str(), F_OK) != 0 && was_not_found();
}

// Writes the file whole and durably, or not at all. `read(offset)` returns the next bytes, which are
// empty at the end, or nothing after a failure.
bool write_back(const std::string& name, const auto& read) {
  const auto unfinished = name + ".new";
  const int fd =
      ::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return false;
  std::optional<BytesView> piece;
  for (std::uint64_t at = 0; (piece = read(at)) && !piece->empty();) {
    const auto wrote = ::write(fd, piece->data(), piece->size());
    if (wrote < 0 && errno != EINTR) break;
    if (wrote > 0) at += static_cast<std::uint64_t>(wrote);
  }
  const bool is_whole = piece && piece->empty() && ::fsync(fd) == 0;
  if (::close(fd) == 0 && is_whole && ::rename(unfinished.c_str(), name.c_str()) == 0)
    return sync_path(fs::path(name).parent_path());
  ::unlink(unfinished.c_str());
  return false;
}

bool write_table(const std::string& name, const leveldb::RandomAccessFile& table) {
  Bytes buffer(kCopiedAtOnce, '\0');
  return write_back(name, [&](std::uint64_t at) -> std::optional<BytesView> {
    leveldb::Slice got;
    if (!table.Read(at, buffer.size(), &got, buffer.data()).ok()) return {};
    return BytesView(got.data(), got.size());
  });
}

}  // namespace

// A table in LevelDB's cache, which stays readable after its deletion.
class FileWatch::OpenTable final : public leveldb::RandomAccessFile {
 public:
  OpenTable(FileWatch& watch, const std::string& name, leveldb::RandomAccessFile* below)
      : watch_(watch), below_(below) {
    const std::lock_guard lock(watch_.mutex_);
    entry_ = watch_.open_tables_.emplace(name, below);
  }
  ~OpenTable() override {
    const std::lock_guard lock(watch_.mutex_);
    watch_.open_tables_.erase(entry_);
  }

  leveldb::Status Read(std::uint64_t offset, std::size_t size, leveldb::Slice* result,
                       char* scratch) const override {
    return below_->Read(offset, size, result, scratch);
  }

 private:
  FileWatch& watch_;
  const std::unique_ptr<leveldb::RandomAccessFile> below_;
  decltype(open_tables_)::iterator entry_;
};

FileWatch::Held::Held(const std::string& name) : fd_(::open(name.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat file {};
  if ((fd_ >= 0 ? ::fstat(fd_, &file) : ::stat(name.c_str(), &file)) != 0) return;
  device_ = file.st_dev;
  inode_ = file.st_ino;
}

FileWatch::Held::~Held() {
  if (fd_ >= 0) ::close(fd_);
}

bool FileWatch::Held::is_at(const std::string& name) const {
  struct stat file {};
  if (::stat(name.c_str(), &file) != 0) return !was_not_found();
  return file.st_dev == device_ && file.st_ino == inode_;
}

// The size would not show a truncation, because the next write leaves a hole of zeros.
bool FileWatch::Held::is_log_at(const std::string& name) {
  constexpr off_t kTypeOfFirstRecord = 6;  // No type is 0.
  if (!is_at(name)) return false;
  char type = 0;
  if (::pread(fd_, &type, 1, kTypeOfFirstRecord) < 0) return true;
  had_record_ = had_record_ || type != 0;
  return type != 0 || !had_record_;
}

bool FileWatch::Held::copy_to(const std::string& name) const {
  Bytes buffer(kCopiedAtOnce, '\0');
  return write_back(name, [&](std::uint64_t at) -> std::optional<BytesView> {
    const auto got = ::pread(fd_, buffer.data(), buffer.size(), static_cast<off_t>(at));
    if (got < 0) return {};
    return BytesView(buffer.data(), static_cast<std::size_t>(got));
  });
}

void FileWatch::on_opened() {
  directory_.emplace(database_);
  if (struct stat file{}; ::stat((database_ / "LOCK").c_str(), &file) == 0)
    lock_file_ = {file.st_dev, file.st_ino};
  protect(database_ / "CURRENT");
  // A compaction may be running already. It removes no table while the lock is held.
  const std::lock_guard lock(mutex_);
  tables_.clear();
  for (const auto& [number, table] : list_files(database_).tables) tables_.insert(table.path);
}

void FileWatch::on_closed() {
  if (!directory_ || !is_in_place()) return;
  const std::lock_guard lock(mutex_);
  for (const auto* files : {&logs_, &manifests_}) {
    for (const auto& [name, file] : *files) {
      if (!file.is_at(name)) file.copy_to(name);
    }
  }
}

void FileWatch::protect(const fs::path& file) {
  const std::lock_guard lock(mutex_);
  if (auto bytes = read_file(file)) small_files_[file] = std::move(*bytes);
}

bool FileWatch::is_in_place() const {
  struct stat file {};
  const bool has_other_lock = ::stat((database_ / "LOCK").c_str(), &file) == 0 &&
                              lock_file_ != std::pair(file.st_dev, file.st_ino);
  return directory_->is_at(database_) && !has_other_lock;
}

bool FileWatch::has_logs() {
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(logs_, [](auto& log) { return log.second.is_log_at(log.first); });
}

// Listing the directory is much faster than asking for each of many thousand tables.
std::vector<std::string> FileWatch::missing_tables() {
  std::vector<std::string> listed, missing;
  target()->GetChildren(database_, &listed);
  std::ranges::sort(listed);
  const std::lock_guard lock(mutex_);
  for (const std::string& name : tables_) {
    if (!std::ranges::binary_search(listed, name.substr(name.rfind('/') + 1)) && is_missing(name))
      missing.push_back(name);
  }
  return missing;
}

bool FileWatch::has_all_files() {
  if (!is_in_place() || is_missing(database_ / "LOCK") || !has_logs() || !missing_tables().empty())
    return false;
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(manifests_, [](auto& one) { return one.second.is_at(one.first); }) &&
         std::ranges::none_of(small_files_, [](auto& one) { return is_missing(one.first); });
}

FileWatch::Losses FileWatch::restore() {
  Losses losses;
  const auto tables = missing_tables();
  const std::lock_guard lock(mutex_);
  for (const std::string& name : tables) {
    if (!tables_.contains(name)) continue;
    const auto open = open_tables_.find(name);
    const bool is_back = open != open_tables_.end() && write_table(name, *open->second);
    (is_back ? losses.restored : losses.lost).push_back(name);
  }
  for (const auto& file : small_files_) {
    if (!is_missing(file.first)) continue;
    const bool is_back = write_back(file.first, [&](std::uint64_t at) {
      return std::optional(BytesView(file.second).substr(at));
    });
    (is_back ? losses.restored : losses.lost).push_back(file.first);
  }
  for (auto& [name, log] : logs_) {
    if (!log.is_log_at(name)) losses.logs.push_back(name);
  }
  for (const auto& [name, manifest] : manifests_) {
    if (!manifest.is_at(name)) losses.reopen.push_back(name);
  }
  if (is_missing(database_ / "LOCK")) losses.reopen.push_back(database_ / "LOCK");
  return losses;
}

void FileWatch::forget_logs(const std::vector<std::string>& logs) {
  const std::lock_guard lock(mutex_);
  for (const std::string& name : logs) logs_.erase(name);
}

leveldb::Status FileWatch::NewWritableFile(const std::string& name, leveldb::WritableFile** file) {
  auto status = target()->NewWritableFile(name, file);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  if (name.ends_with(".ldb")) tables_.insert(name);
  const bool is_manifest = fs::path(name).filename().native().starts_with("MANIFEST-");
  if (is_manifest || name.ends_with(".log")) {
    auto& files = is_manifest ? manifests_ : logs_;
    files.erase(name);
    files.try_emplace(name, name);
  }
  return status;
}

leveldb::Status FileWatch::NewRandomAccessFile(const std::string& name,
                                               leveldb::RandomAccessFile** file) {
  auto status = target()->NewRandomAccessFile(name, file);
  if (status.ok()) *file = new OpenTable(*this, name, *file);
  return status;
}

leveldb::Status FileWatch::RemoveFile(const std::string& name) {
  // The file stays open during its removal, so that freeing its blocks does not hold the lock.
  const Held last(name);
  const std::lock_guard lock(mutex_);
  logs_.erase(name);
  manifests_.erase(name);
  tables_.erase(name);
  return target()->RemoveFile(name);
}

}  // namespace headrace
