#include "core/store/foreign_file.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <set>
#include <sstream>
#include <string>

namespace headrace {

namespace {

namespace fs = std::filesystem;

std::string user_name(uid_t user) {
  std::array<char, 4096> room{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(user, &entry, room.data(), room.size(), &found);
  return found != nullptr ? found->pw_name : std::to_string(user);
}

// Returns the file's owner, if that is another user and this process has no access.
std::optional<uid_t> kept_by(const fs::path& path) {
  struct stat about {};
  if (::stat(path.c_str(), &about) != 0 || about.st_uid == ::geteuid()) return {};
  const int wanted = R_OK | W_OK | (S_ISDIR(about.st_mode) ? X_OK : 0);
  if (::faccessat(AT_FDCWD, path.c_str(), wanted, AT_EACCESS) == 0) return {};
  return about.st_uid;
}

}  // namespace

std::optional<Error> foreign_file(const fs::path& directory) {
  std::set<fs::path> files{directory};
  for (const char* name : {"holder", "identity.key", "ballast", "db"}) {
    files.insert(directory / name);
  }
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(directory / "db", ignored)) {
    files.insert(entry.path());
  }
  for (const auto& file : files) {
    const auto owner = kept_by(file);
    if (!owner) continue;
    const auto us = user_name(::geteuid());
    std::ostringstream text;
    text << "the data directory " << directory.string() << " cannot be used by " << us << ": "
         << file.string() << " belongs to " << user_name(*owner)
         << ", probably because that user started a node on it; run `sudo chown -R " << us << " "
         << directory.string() << "`, or name another data directory";
    return Error{Code::kInvalid, text.str()};
  }
  return {};
}

}  // namespace headrace
