// Reads the memory limit that a container or a systemd unit imposes on this process.
//
// Any thread. Reads a few files of the kernel.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace headrace::runtime {

// The lowest limit, in bytes, of the process's cgroup and of the cgroups above it, in version 1 or
// 2. Returns nothing if no limit can be read. `root` holds the directories proc and sys.
std::optional<std::uint64_t> cgroup_memory_limit(const std::filesystem::path& root = "/");

}  // namespace headrace::runtime
