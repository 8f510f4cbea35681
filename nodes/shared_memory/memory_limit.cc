#include "nodes/shared_memory/memory_limit.h"

#include <algorithm>
#include <fstream>
#include <string>

namespace headrace::runtime {

// A container may see its own cgroup at the top of the mount, under another name than in /proc. The
// walk towards the top covers that case too.
std::optional<std::uint64_t> cgroup_memory_limit(const std::filesystem::path& root) {
  std::optional<std::uint64_t> lowest;
  const auto read = [&lowest](const std::filesystem::path& file) {
    // The word "max" stands for no limit.
    if (std::uint64_t limit = 0; std::ifstream(file) >> limit)
      lowest = std::min(limit, lowest.value_or(limit));
  };
  const auto mounts = root / "sys/fs/cgroup";
  std::ifstream groups(root / "proc/self/cgroup");
  // A line has the form "ID:CONTROLLERS:PATH". Version 2 names no controllers.
  for (std::string id, controllers, path; std::getline(groups, id, ':') &&
                                          std::getline(groups, controllers, ':') &&
                                          std::getline(groups, path);) {
    for (auto group = std::filesystem::path(path).relative_path();; group = group.parent_path()) {
      if (controllers.empty()) {
        read(mounts / group / "memory.max");
        read(mounts / group / "memory.high");
      } else if (controllers == "memory") {
        read(mounts / "memory" / group / "memory.limit_in_bytes");
      }
      if (group.empty()) break;
    }
  }
  return lowest;
}

}  // namespace headrace::runtime
