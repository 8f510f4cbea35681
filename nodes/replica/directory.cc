#include "nodes/replica/directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <system_error>

#include "core/store/file_formats/coding.h"
#include "core/store/files.h"
#include "core/store/record.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/private_file.h"

namespace headrace::hosting {
namespace {

constexpr std::uint8_t kConfigFileVersion = 1;
constexpr std::uint8_t kFreshnessFileVersion = 1;
constexpr const char* kKeptPrefix = "replica.kept-";
constexpr const char* kSupersededMarker = "superseded";
constexpr const char* kDamagedRowMarker = "damaged-row";
constexpr const char* kUnsalvagedMarker = "unsalvaged";

tl::unexpected<Error> cannot(const char* what, const std::filesystem::path& path,
                             const std::error_code& error) {
  return fail(Code::kStore,
              std::string("cannot ") + what + " " + path.string() + ": " + error.message());
}

Result<bool> is_there(const std::filesystem::path& path) {
  std::error_code error;
  const bool there = std::filesystem::exists(path, error);
  if (error) return cannot("look at", path, error);
  return there;
}

Result<void> delete_tree(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) return cannot("delete", path, error);
  return {};
}

std::optional<std::string> read_marker(const std::filesystem::path& path) {
  if (!is_there(path).value_or(false)) return {};
  std::string why;
  std::ifstream file(path);
  std::getline(file, why);
  return why.empty() ? "it was marked as damaged" : why;
}

}  // namespace

bool Directory::is_used() const {
  return std::ranges::any_of(std::array{replica(), staging(), complete(), old()},
                             [](const auto& path) { return is_there(path).value_or(true); });
}

Result<bool> Directory::has_replica() const { return is_there(replica()); }

// Without the machine's ID, which changes when a disk moves or a container is made again.
Bytes Directory::place() const {
  struct statx about {};
  if (::statx(AT_FDCWD, (replica() / "db").c_str(), 0, STATX_INO | STATX_BTIME, &about) != 0)
    return {};
  if ((about.stx_mask & STATX_BTIME) == 0) about.stx_btime = {};
  return std::to_string(about.stx_ino) + ' ' + std::to_string(about.stx_btime.tv_sec) + '.' +
         std::to_string(about.stx_btime.tv_nsec);
}

std::optional<replica::Config> Directory::remembered() const {
  const auto sealed = read_file(config_file());
  if (!sealed) return {};
  const auto opened = record::open(*sealed);
  replica::Config config;
  if (!opened || opened->version != kConfigFileVersion || !call::from_bytes(opened->body, config))
    return {};
  return config;
}

Result<void> Directory::remember(const replica::Config& config) const {
  return runtime::replace_private_file(config_file(),
                                       record::seal(kConfigFileVersion, call::to_bytes(config)));
}

Result<void> Directory::forget() const {
  return delete_tree(config_file()).and_then([this] { return runtime::sync_folder(data_); });
}

// An empty marker counts too, so a full disk only loses the reason.
Result<void> Directory::write_marker(const std::filesystem::path& path,
                                     const std::string& why) const {
  const auto there = has_replica();
  if (!there || !*there) return there.map([](bool) {});
  auto file = runtime::PrivateFile::open(path, O_WRONLY | O_CREAT | O_TRUNC);
  if (!file) return fail(file.error());
  static_cast<void>(file->write(why + '\n'));
  return runtime::sync_folder(replica());
}

Result<void> Directory::mark_damaged(const std::string& why) const {
  return write_marker(marker(), why);
}

Result<void> Directory::mark_damaged_row(const std::string& why) const {
  return write_marker(replica() / kDamagedRowMarker, why);
}

std::optional<std::string> Directory::damage() const { return read_marker(marker()); }
std::optional<std::string> Directory::damaged_row() const {
  return read_marker(replica() / kDamagedRowMarker);
}

// The record has a fixed size and is overwritten in place, which also works on a full disk.
void Directory::note_fresh_at(std::optional<WallTime> time) const {
  const int fd =
      ::open(freshness_file().c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (fd < 0) return;
  if (time) {
    const auto micros = static_cast<std::uint64_t>(time->time_since_epoch().count());
    Bytes body;
    for (unsigned shift = 0; shift < 64; shift += 8) body += static_cast<char>(micros >> shift);
    const Bytes sealed = record::seal(kFreshnessFileVersion, body);
    [[maybe_unused]] const auto written = ::write(fd, sealed.data(), sealed.size());
  }
  ::close(fd);
}

std::optional<WallTime> Directory::fresh_at() const {
  const Bytes sealed = read_file(freshness_file()).value_or(Bytes{});
  const auto opened = record::open(sealed);
  if (!opened || opened->version != kFreshnessFileVersion) return {};
  return WallTime{Micros{static_cast<Micros::rep>(coding::little_endian(opened->body))}};
}

Result<void> Directory::discard_staging() const {
  auto unfinished = staging();
  unfinished += ".unfinished";  // Of a repair.
  return delete_tree(unfinished).and_then([this] { return delete_tree(staging()); });
}

Result<void> Directory::move_if_there(const std::filesystem::path& from,
                                      const std::filesystem::path& to) const {
  std::error_code error;
  std::filesystem::rename(from, to, error);
  if (error == std::errc::no_such_file_or_directory) return {};
  if (error) return cannot("rename", from, error);
  return runtime::sync_folder(data_);
}

// The first rename decides the swap. After a crash, settle() does the rest.
Result<void> Directory::swap_in(bool keep) const {
  if (auto moved = move_if_there(staging(), complete()); !moved) return moved;
  if (keep) {
    if (auto kept = set_aside(); !kept) return fail(kept.error());
  }
  return settle();
}

Result<void> Directory::settle() const {
  const auto swapping = is_there(complete());
  if (!swapping) return fail(swapping.error());
  if (*swapping) {
    if (has_replica().value_or(true)) {
      if (auto deleted = delete_tree(old()); !deleted) return deleted;
      if (auto moved = move_if_there(replica(), old()); !moved) return moved;
    }
    if (auto moved = move_if_there(complete(), replica()); !moved) return moved;
  }
  return delete_tree(old()).and_then([this] { return discard_staging(); });
}

Result<std::filesystem::path> Directory::set_aside() const {
  const auto there = has_replica();
  if (!there) return fail(there.error());
  if (!*there) return std::filesystem::path();
  const auto millis = std::chrono::duration_cast<Millis>(runtime::wall_now().time_since_epoch());
  auto kept = data_ / (kKeptPrefix + std::to_string(millis.count()));
  return move_if_there(replica(), kept).map([&] { return kept; });
}

// A replica that is half deleted must not look like a damaged one.
Result<void> Directory::remove() const {
  return delete_tree(old())
      .and_then([this] { return move_if_there(replica(), old()); })
      .and_then([this] { return delete_tree(old()); });
}

Result<std::filesystem::path> Directory::set_aside_for_salvage(bool superseded) const {
  const auto mark = [this](const char* marker) {
    return runtime::PrivateFile::open(replica() / marker, O_WRONLY | O_CREAT)
        .and_then([this](const auto&) { return runtime::sync_folder(replica()); });
  };
  if (has_replica().value_or(true)) {
    auto marked = superseded ? mark(kSupersededMarker) : Result<void>();
    if (marked) marked = mark(kUnsalvagedMarker);
    if (!marked) return fail(marked.error());
  }
  return set_aside();
}

std::vector<std::filesystem::path> Directory::awaiting_salvage() const {
  std::vector<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(data_, error), end; at != end; at.increment(error)) {
    if (at->path().filename().string().starts_with(kKeptPrefix) && awaits_salvage(at->path()))
      found.push_back(at->path());
  }
  std::ranges::sort(found);
  return found;
}

bool awaits_salvage(const std::filesystem::path& kept) {
  return is_there(kept / kUnsalvagedMarker).value_or(true);
}

bool was_superseded(const std::filesystem::path& kept) {
  return is_there(kept / kSupersededMarker).value_or(false);
}

bool had_damaged_row(const std::filesystem::path& kept) {
  return is_there(kept / kDamagedRowMarker).value_or(false);
}

Result<void> mark_salvaged(const std::filesystem::path& kept) {
  return delete_tree(kept / kUnsalvagedMarker).and_then([&] { return runtime::sync_folder(kept); });
}

}  // namespace headrace::hosting
