#include "core/store/backup.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <utility>
#include <vector>

#include "core/store/directory.h"
#include "core/store/file_formats/log_records.h"
#include "core/store/file_formats/manifest.h"
#include "core/store/files.h"
#include "core/store/leveldb_store.h"

namespace headrace {

namespace {

namespace fs = std::filesystem;

constexpr int kTries = 2'000;  // Each takes a few ms. A busy store changes a few times a second.
constexpr std::size_t kPiece = 1 << 20;

class OpenFile final {
 public:
  explicit OpenFile(const fs::path& path) : fd_(::open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  OpenFile(OpenFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  OpenFile& operator=(OpenFile&&) = delete;
  ~OpenFile() {
    if (fd_ >= 0) ::close(fd_);
  }
  int fd() const { return fd_; }
  std::uint64_t size() const {
    struct stat about {};
    return ::fstat(fd_, &about) == 0 ? static_cast<std::uint64_t>(about.st_size) : 0;
  }

 private:
  int fd_;
};

// The files of a database at one moment.
struct Moment {
  std::string manifest_name;
  Bytes manifest;  // Only its complete records.
  // By name. The files stay open between tries, since names are never reused.
  std::map<std::string, OpenFile> files;
  std::map<std::string, std::uint64_t> sizes;  // Of the files that belong to this moment.
};

tl::unexpected<Error> failed(const fs::path& path, const char* what) {
  return fail(Code::kStore, path.string() + " cannot be " + what + ": " + std::strerror(errno));
}

std::string file_name(std::uint64_t number, const char* kind) {
  auto digits = std::to_string(number);
  if (digits.size() < 6) digits.insert(0, 6 - digits.size(), '0');
  return digits + kind;
}

// The logs from `first` on.
std::vector<std::string> logs_from(const fs::path& database, std::uint64_t first) {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(database, ignored)) {
    const auto name = entry.path().filename().string();
    if (!name.ends_with(".log") || name.find_first_not_of("0123456789") != name.size() - 4)
      continue;
    if (std::stoull(name) >= first) names.push_back(name);
  }
  return names;
}

// Returns false if the database changed meanwhile, so try again. Fails with kStore if unreadable.
Result<bool> take(const fs::path& database, Moment& moment) {
  const auto name = manifest_name(database);
  auto manifest = name ? read_file(database / *name) : std::nullopt;
  if (!manifest) return false;
  const auto end = read_log(*manifest, [](BytesView) {});
  manifest->resize(end.whole);
  const auto listed = read_manifest(*manifest);
  if (!listed || emptied_log(database, listed->log)) return false;
  moment.manifest_name = *name;
  moment.sizes.clear();
  auto names = logs_from(database, listed->log);
  if (listed->log != 0 &&
      std::find(names.begin(), names.end(), file_name(listed->log, ".log")) == names.end()) {
    return false;
  }
  for (const auto& [number, size] : listed->tables) names.push_back(file_name(number, ".ldb"));
  for (const auto& file : names) {
    const auto at = moment.files.try_emplace(file, database / file).first;
    if (at->second.fd() < 0) {
      const bool gone = errno == ENOENT;
      moment.files.erase(at);
      if (!gone) return failed(database / file, "read");
      return false;
    }
    moment.sizes[file] = at->second.size();
  }
  const auto again = read_file(database / *name);
  moment.manifest = std::move(*manifest);
  return again && manifest_name(database) == name &&
         read_log(*again, [](BytesView) {}).whole == moment.manifest.size();
}

Result<Moment> take(const fs::path& database) {
  Moment moment;
  for (int i = 0; i < kTries; ++i) {
    const auto taken = take(database, moment);
    if (!taken) return fail(taken.error());
    if (*taken) return moment;
    ::usleep(1000);
  }
  return fail(
      Code::kStore,
      "the store in " + database.parent_path().string() +
          " is incomplete and cannot be copied: run `headrace store check` to see what is wrong");
}

Result<void> write_all(int fd, BytesView bytes, const fs::path& path) {
  while (!bytes.empty()) {
    const auto wrote = ::write(fd, bytes.data(), bytes.size());
    if (wrote < 0 && errno == EINTR) continue;
    if (wrote < 0) return failed(path, "written");
    bytes.remove_prefix(static_cast<std::size_t>(wrote));
  }
  return {};
}

Result<void> copy(const OpenFile& from, std::uint64_t size, const fs::path& to) {
  const int fd = ::open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return failed(to, "created");
  Result<void> done;
  Bytes piece(kPiece, '\0');
  for (std::uint64_t at = 0; done && at < size;) {
    const auto wanted = std::min<std::uint64_t>(piece.size(), size - at);
    const auto got = ::pread(from.fd(), piece.data(), wanted, static_cast<off_t>(at));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) done = failed(to, "copied");
    if (got > 0)
      done = write_all(fd, BytesView(piece).substr(0, static_cast<std::size_t>(got)), to);
    at += static_cast<std::uint64_t>(std::max<ssize_t>(got, 0));
  }
  if (::close(fd) != 0 && done) done = failed(to, "written");
  return done;
}

Result<void> write(BytesView bytes, const fs::path& to) {
  const int fd = ::open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return failed(to, "created");
  auto done = write_all(fd, bytes, to);
  if (::close(fd) != 0 && done) done = failed(to, "written");
  return done;
}

Result<void> write_copy(const Moment& moment, const fs::path& to) {
  const auto database = to / "db";
  if (auto made = make_directory(database); !made) return made;
  for (const auto& [name, size] : moment.sizes) {
    if (auto good = copy(moment.files.at(name), size, database / name); !good) return good;
  }
  if (auto good = write(moment.manifest, database / moment.manifest_name); !good) return good;
  return write(moment.manifest_name + "\n", database / "CURRENT");
}

Result<void> copy_identity(const fs::path& data, const fs::path& to) {
  const OpenFile identity(data / "identity.key");
  if (identity.fd() < 0 && errno == ENOENT) return {};  // No node has used this store.
  if (identity.fd() < 0) return failed(data / "identity.key", "read");
  return copy(identity, identity.size(), to / "identity.key");
}

// Reads every row, which verifies the checksum of each block.
Result<BackupInfo> settle_and_read(const fs::path& copy,
                                   const std::function<Result<void>(Store&)>& settle) {
  LevelDbOptions options;
  options.reserve = options.ballast = 0;
  const auto store = LevelDbStore::open(copy, std::move(options));
  if (!store) return fail(store.error());
  if (auto settled = settle(**store); !settled) return fail(settled.error());
  BackupInfo info;
  const auto snapshot = (*store)->snapshot();
  if (!snapshot) return fail(snapshot.error());
  const auto cursor = (*snapshot)->cursor();
  for (cursor->seek({}); cursor->valid(); cursor->next()) ++info.rows;
  if (auto good = cursor->status(); !good) return fail(good.error());
  const auto stats = (*store)->stats();
  if (stats) info.bytes = stats->bytes;
  return info;
}

// Syncs the copy, and gives its files to the user who owns the original.
Result<void> finish(const fs::path& data, const fs::path& copy) {
  struct stat owner {};
  if (::stat((data / "db").c_str(), &owner) != 0) return failed(data, "read");
  std::vector<fs::path> all{copy};
  std::error_code error;
  for (const auto& entry : fs::recursive_directory_iterator(copy, error)) all.push_back(entry);
  for (const auto& path : all) {
    if (owner.st_uid != ::geteuid() && ::chown(path.c_str(), owner.st_uid, owner.st_gid) != 0 &&
        errno != EPERM) {
      return failed(path, "given to the owner of the original");
    }
    if (!sync_path(path)) return failed(path, "written");
  }
  return {};
}

}  // namespace

Result<BackupInfo> back_up(const fs::path& data, const fs::path& wanted,
                           const std::function<Result<void>(Store& copy)>& settle,
                           const AddToCopy& add) {
  std::error_code ignored;
  if (!fs::exists(data / "db" / "CURRENT", ignored)) {
    return fail(Code::kInvalid, "there is no store in " + data.string());
  }
  BackupInfo info;
  const auto made = make_copy(data, wanted, true, [&](const fs::path& to) -> Result<void> {
    const auto moment = take(data / "db");
    if (!moment) return fail(moment.error());
    if (auto written = write_copy(*moment, to); !written) return written;
    const auto read = settle_and_read(to, settle);
    if (!read) return fail(read.error());
    info = *read;
    return add ? add(to) : Result<void>();
  });
  if (!made) return fail(made.error());
  return info;
}

Result<void> make_copy(const fs::path& data, const fs::path& wanted, bool with_identity,
                       const std::function<Result<void>(const fs::path&)>& fill) {
  std::error_code ignored;
  auto target = fs::absolute(wanted, ignored).lexically_normal();
  if (!target.has_filename()) target = target.parent_path();  // "copy/"
  auto unfinished = target;
  unfinished += ".unfinished";
  for (const auto& path : {target, unfinished}) {
    if (!fs::exists(path, ignored)) continue;
    return fail(Code::kInvalid,
                path.string() + " already exists: remove it, or name a new directory");
  }
  if (auto made = make_directory(unfinished); !made) return fail(made.error());
  auto done = fill(unfinished);
  if (done && with_identity) done = copy_identity(data, unfinished);
  if (done) done = finish(data, unfinished);
  if (done && ::rename(unfinished.c_str(), target.c_str()) != 0) done = failed(target, "created");
  if (!done) {
    fs::remove_all(unfinished, ignored);
    return fail(done.error());
  }
  sync_path(target.parent_path());
  return {};
}

}  // namespace headrace
