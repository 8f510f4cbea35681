#pragma once

#include <filesystem>

namespace headrace::cli {

// The folder of the running program, with links resolved. Without /proc, the usual folder.
inline std::filesystem::path own_folder() {
  std::error_code unknown;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  return unknown ? "/usr/bin" : program.parent_path();
}

}  // namespace headrace::cli
