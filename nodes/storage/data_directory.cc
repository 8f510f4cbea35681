#include "nodes/storage/data_directory.h"

#include <pwd.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <string>
#include <string_view>

namespace headrace::runtime {

namespace fs = std::filesystem;

fs::path home_directory() {
  if (const char* named = std::getenv("HOME"); named != nullptr && *named != '\0') return named;
  std::array<char, 4096> room{};
  passwd user{};
  passwd* found = nullptr;
  ::getpwuid_r(::geteuid(), &user, room.data(), room.size(), &found);
  return found != nullptr ? found->pw_dir : "";
}

// systemd separates several state directories with colons. A relative path is ignored.
fs::path state_folder() {
  for (const char* name : {"STATE_DIRECTORY", "XDG_STATE_HOME"}) {
    const char* value = std::getenv(name);
    const std::string_view list = value != nullptr ? value : "";
    if (list.starts_with('/')) return list.substr(0, list.find(':'));
  }
  const char* home = std::getenv("HOME");
  return std::string(home != nullptr && *home == '/' ? home : "/dev/null") + "/.local/state";
}

fs::path data_directory(const fs::path& data) {
  if (data.empty()) return data;
  std::error_code ignored;
  auto place = fs::absolute(data, ignored);
  const auto first = *data.begin();
  if ((first == "~" || first == "$HOME") && !fs::exists(place / "db", ignored)) {
    if (const auto base = home_directory(); !base.empty()) {
      place = fs::absolute(base, ignored);
      for (auto part = std::next(data.begin()); part != data.end(); ++part) place /= *part;
    }
  }
  return place.lexically_normal();
}

}  // namespace headrace::runtime
