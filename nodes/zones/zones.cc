#include "nodes/zones/zones.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/calendar/text.h"
#include "nodes/zones/zone_file.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {
namespace {

// The whole hours of "gmt+3", "utc_03:00" or "+3", as plain_name() spells them.
std::optional<int> offset_hours(std::string_view key) {
  if (key.starts_with("etc/")) key.remove_prefix(4);
  if (key.starts_with("gmt") || key.starts_with("utc")) key.remove_prefix(3);
  if (key.ends_with(":00")) key.remove_suffix(3);
  if (!key.starts_with('+') && !key.starts_with('_')) return {};
  const auto hours = calendar::whole_number(key.substr(1));
  if (!hours || *hours > 24) return {};
  return static_cast<int>(*hours) * (key.starts_with('+') ? 1 : -1);
}

std::string with_sign(int hours) { return (hours < 0 ? "" : "+") + std::to_string(hours); }

// A name is only ever looked up in the listing of the folder, so none can lead out of it.
class ZoneDatabase final {
 public:
  // Never destroyed, because a node's threads may outlive main(). A fork waits for a running
  // lookup. Otherwise this lock and Abseil's lock would stay locked in the child.
  static ZoneDatabase& of_process() {
    static auto& database = []() -> ZoneDatabase& {
      const auto release = []() HEADRACE_UNCHECKED { of_process().mutex_.unlock(); };
      ::pthread_atfork([]() HEADRACE_UNCHECKED { of_process().mutex_.lock(); }, release, release);
      return *new ZoneDatabase;
    }();
    return database;
  }

  Result<calendar::ZonePtr> find(std::string_view name) {
    const auto key = plain_name(name);
    const transport::MutexLock lock(mutex_);
    if (!files_.contains(key)) list();
    const auto found = files_.find(key);
    if (found == files_.end()) return fail(Code::kInvalid, shown(name) + advice(key));
    auto& file = found->second;
    if (!file.zone) file.zone = read_zone_file(file.path, file.name);
    if (file.zone) return file.zone;
    return fail(Code::kInvalid,
                shown(name) + " is not a time zone: " + shown(file.path) +
                    " is not a readable zone file; give a name such as Europe/Berlin or UTC");
  }

 private:
  struct File {
    std::string name, path;
    calendar::ZonePtr zone;
  };

  // The folder is listed again to find a database that was installed later, but at most this often.
  static constexpr std::chrono::seconds kListingLasts{1};

  // These are not the same zone on each machine, count leap seconds, or repeat the others.
  static bool is_left_out(const std::string& name) {
    return name == "localtime" || name == "posixrules" || name == "right" || name == "posix";
  }

  void list() HEADRACE_REQUIRES(mutex_) {
    namespace fs = std::filesystem;
    const auto now = std::chrono::steady_clock::now();
    if (now < listing_ends_) return;
    listing_ends_ = now + kListingLasts;
    const char* given = std::getenv("TZDIR");
    std::error_code error, ignored;
    folder_ = fs::absolute(given != nullptr && *given != 0 ? given : "/usr/share/zoneinfo", error);
    const auto front = (fs::path(folder_) / "").native().size();
    for (fs::recursive_directory_iterator
             entry(folder_, fs::directory_options::skip_permission_denied, error),
         end;
         !error && entry != end; entry.increment(error)) {
      const auto& path = entry->path().native();
      const auto name = path.substr(front);
      if (is_left_out(name)) {
        entry.disable_recursion_pending();
      } else if (entry->is_regular_file(ignored)) {
        files_.try_emplace(plain_name(name), File{name, path, {}});
      }
    }
  }

  std::string advice(const std::string& key) const HEADRACE_REQUIRES(mutex_) {
    if (key.starts_with('/') || key.find("..") != std::string::npos)
      return " is a path, not a time zone: give an IANA name, such as Europe/Berlin or UTC";
    if (files_.empty())
      return " is not known, since " + shown(folder_) +
             " has no time zones: install tzdata, or give UTC";
    if (const auto hours = offset_hours(key)) {
      const auto fixed = files_.find(plain_name("Etc/GMT" + with_sign(-*hours)));
      if (fixed != files_.end())
        return " is not a time zone: give an IANA name, such as Europe/Berlin, or " +
               fixed->second.name + " for a fixed UTC" + with_sign(*hours) +
               " (the Etc names have the opposite sign)";
    }
    const auto city = "/" + key.substr(key.rfind('/') + 1);
    for (const auto& [other, file] : files_)
      if (other.ends_with(city)) return " is not a time zone: did you mean " + file.name + "?";
    std::string text =
        " is not a time zone: give an IANA name, such as Europe/Berlin, America/New_York or UTC";
    if (!files_.contains(plain_name("US/Eastern")))
      text += "; for older names, such as US/Eastern or Asia/Calcutta, install tzdata-legacy";
    return text;
  }

  transport::Mutex mutex_;
  std::string folder_ HEADRACE_GUARDED_BY(mutex_);
  std::map<std::string, File> files_ HEADRACE_GUARDED_BY(mutex_);  // by plain_name()
  std::chrono::steady_clock::time_point listing_ends_ HEADRACE_GUARDED_BY(mutex_);
};

// The text after "zoneinfo/" in the path, or in the target of a symbolic link.
std::optional<std::string> zone_name_in(std::filesystem::path path) {
  constexpr int kMostLinks = 8;
  std::error_code error;
  for (int links = 0; links <= kMostLinks && !error; ++links) {
    for (const std::string_view folder : {"zoneinfo/posix/", "zoneinfo/"}) {
      const auto at = path.native().rfind(folder);
      if (at != std::string::npos) return path.native().substr(at + folder.size());
    }
    path = path.parent_path() / std::filesystem::read_symlink(path, error);
  }
  return {};
}

constexpr std::string_view kLocalTime = "/etc/localtime";

// A zone's name, or the path of a zone file.
std::string_view zone_setting() {
  const char* variable = std::getenv("TZ");
  std::string_view given = variable != nullptr ? variable : kLocalTime;
  if (given.starts_with(':')) given.remove_prefix(1);
  return given;
}

// Compares one time on each day of the coming year.
bool has_local_offsets(const calendar::Zone& zone) {
  ::tzset();
  auto time = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  for (int day = 0; day <= 366; ++day, time += std::chrono::days{1}) {
    const std::time_t seconds = time.time_since_epoch().count();
    std::tm local{};
    ::localtime_r(&seconds, &local);
    if (local.tm_gmtoff != zone.period_at(time).offset.count()) return false;
  }
  return true;
}

// A mount or a copy follows a link, and so replaces the database's own file. That file then agrees
// with the C library, although other machines have different rules under its name.
bool is_zone_of_file(const calendar::Zone& zone, const std::string& path) {
  if (zone.name().ends_with("UTC")) return has_local_offsets(*calendar::utc());
  struct statx file {};
  const bool is_mounted = ::statx(AT_FDCWD, path.c_str(), 0, 0, &file) == 0 &&
                          (file.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  return !(is_mounted && zone_name_in(path)) && has_local_offsets(zone);
}

std::optional<std::string> configured_zone_name() {
  const std::string_view given = zone_setting();
  if (!given.starts_with('/')) return std::string(given == "UTC0" ? "UTC" : given);
  if (auto name = zone_name_in(given)) return name;
  if (given != kLocalTime) return std::string(given);
  if (std::string name; std::ifstream("/etc/timezone") >> name) return name;
  if (std::error_code error; !std::filesystem::exists(kLocalTime, error)) return "UTC";
  return {};
}

}  // namespace

Result<calendar::ZonePtr> find_zone(std::string_view name) {
  if (const auto key = plain_name(name); key.empty() || key == "utc") return calendar::utc();
  return ZoneDatabase::of_process().find(name);
}

Result<std::string> local_zone_name() {
  const auto name = configured_zone_name();
  if (!name) {
    return fail(Code::kInvalid,
                "this machine's time zone has no name, since /etc/localtime is not a link into the "
                "time zone database: set TZ, for example to Europe/Berlin");
  }
  const auto zone = find_zone(*name);
  if (!zone && offset_hours(plain_name(*name))) {  // in TZ, POSIX counts westward
    return fail(Code::kInvalid, "this machine's time zone: " + shown(*name) +
                                    " is an offset, not a name: set TZ to an IANA name, such as "
                                    "Europe/Berlin");
  }
  if (!zone) return fail(Code::kInvalid, "this machine's time zone: " + zone.error().message);
  if (const std::string path(zone_setting());
      path.starts_with('/') && !is_zone_of_file(**zone, path)) {
    return fail(Code::kInvalid, "this machine's time zone is named " + shown(*name) +
                                    ", but another zone file was mounted or copied to " +
                                    printable(path) + ": set TZ, for example to Europe/Berlin");
  }
  return std::string((*zone)->name());
}

Result<calendar::ZonePtr> given_zone(std::string_view name) {
  return plain_name(name) == "local" ? local_zone_name().and_then(find_zone) : find_zone(name);
}

}  // namespace headrace::runtime
