#include "core/store/live_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "core/store/file_formats/coding.h"
#include "core/store/file_formats/log_records.h"
#include "core/store/file_formats/manifest.h"
#include "core/store/file_formats/table_file.h"
#include "core/store/files.h"
#include "core/store/record.h"

namespace headrace {
namespace {

std::string numbered_file(std::uint64_t number, const char* extension) {
  const auto digits = std::to_string(number);
  return std::string(6 - std::min<std::size_t>(6, digits.size()), '0') + digits + extension;
}

bool is_intact_table(BytesView file) {
  const TableContents table = read_table(file);
  return table.indexed && table.holes.empty() &&
         std::ranges::all_of(table.changes, [](const RowChange& change) {
           return !change.put || record::open(change.value).has_value();
         });
}

// LevelDB skips the rest of a block after a header of zeros. Only the batches' numbers show that.
bool is_intact_log(BytesView file) {
  constexpr std::size_t kBatchHead = 12;  // The number of the first row u64, and the count u32.
  std::uint64_t next = 0;
  bool continuous = true;
  const LogEnd end = read_log(file, [&](BytesView batch) {
    if (batch.size() < kBatchHead) return;
    const auto first = coding::little_endian(batch.substr(0, 8));
    continuous = continuous && (next == 0 || first == next);
    next = first + coding::little_endian(batch.substr(8, 4));
  });
  return continuous && !end.damage && !has_wrong_length(file);
}

// Each step returns false to end the check, and leaves the reason in `outcome_`.
class LiveCheck final {
 public:
  LiveCheck(std::filesystem::path database, const PaceReads& pace)
      : database_(std::move(database)), pace_(pace) {}

  Result<std::string> run() && {
    if (!load_manifest()) return std::move(outcome_);
    const Manifest listed = manifest_;
    auto logs = list_files(database_).logs;
    logs.erase(logs.begin(), logs.lower_bound(listed.log));
    if (listed.log != 0) logs.try_emplace(listed.log);
    for (const auto& [number, file] : logs) {
      if (!check_log(number) && !was_retired(number, false)) return std::move(outcome_);
    }
    for (const auto& [number, size] : listed.tables) {
      if (!check_table(number, size) && !was_retired(number, true)) break;
    }
    return std::move(outcome_);
  }

 private:
  bool found(const std::string& name, const std::string& what) {
    outcome_ = "db/" + name + ' ' + what;
    return false;
  }

  bool read_failed(const std::string& name, int error) {
    if (error == ENOENT) return found(name, "is missing");
    const auto why = "cannot be read: " + std::generic_category().message(error);
    if (error == EIO || error == EBADMSG || error == EUCLEAN) return found(name, why);
    outcome_ = fail(Code::kStore, "db/" + name + ' ' + why);
    return false;
  }

  bool read(const std::string& name) {
    const int fd = ::open((database_ / name).c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return read_failed(name, errno);
    const bool whole = read_open_file(name, fd);
    ::close(fd);
    return whole;
  }

  // Reads up to the size that the file has now. LevelDB never changes these bytes.
  bool read_open_file(const std::string& name, int fd) {
    struct stat about {};
    if (::fstat(fd, &about) != 0) return read_failed(name, errno);
    // The page cache would hide what the disk holds.
    static_cast<void>(::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED));
    bytes_.assign(static_cast<std::size_t>(about.st_size), '\0');
    for (std::size_t at = 0; at < bytes_.size();) {
      const auto wanted = std::min(kLiveCheckReadBytes, bytes_.size() - at);
      if (!pace_(wanted)) {
        outcome_ = fail(Code::kClosed, "the check was abandoned");
        return false;
      }
      const auto got = ::read(fd, bytes_.data() + at, wanted);
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return read_failed(name, errno);
      if (got == 0) bytes_.resize(at);
      at += static_cast<std::size_t>(got);
    }
    return true;
  }

  bool load_manifest() {
    if (!read("CURRENT")) return false;
    if (!bytes_.starts_with("MANIFEST-") || !bytes_.ends_with('\n') ||
        bytes_.find_first_not_of("0123456789", 9) != bytes_.size() - 1)
      return found("CURRENT", "is damaged");
    const std::string name = bytes_.substr(0, bytes_.size() - 1);
    if (!read(name)) return false;
    auto manifest = read_manifest(bytes_);
    if (!manifest || has_wrong_length(bytes_)) return found(name, "is damaged");
    manifest_ = std::move(*manifest);
    return true;
  }

  bool check_log(std::uint64_t number) {
    if (number < manifest_.log) return true;
    const auto name = numbered_file(number, ".log");
    return read(name) && (is_intact_log(bytes_) || found(name, "is damaged"));
  }

  bool check_table(std::uint64_t number, std::uint64_t size) {
    if (!manifest_.tables.contains(number)) return true;
    const auto name = numbered_file(number, ".ldb");
    if (!read(name)) return false;
    if (bytes_.size() < size) return found(name, "is too short");
    return is_intact_table(BytesView(bytes_).substr(0, size)) || found(name, "is damaged");
  }

  // Withdraws the finding if the database no longer needs the file. LevelDB deletes a file only
  // after the MANIFEST has given that file up.
  bool was_retired(std::uint64_t number, bool is_table) {
    if (!outcome_ || !load_manifest()) return false;
    if (is_table ? manifest_.tables.contains(number) : number >= manifest_.log) return false;
    outcome_ = std::string();
    return true;
  }

  const std::filesystem::path database_;
  const PaceReads& pace_;
  Manifest manifest_;
  Bytes bytes_;  // Of the file that was read last.
  Result<std::string> outcome_;
};

}  // namespace

Result<std::string> check_live_files(const std::filesystem::path& database, const PaceReads& pace) {
  return LiveCheck(database, pace).run();
}

}  // namespace headrace
