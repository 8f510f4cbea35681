// Helps to start other programs.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace headrace::transport {

// The folder of the running program, with links resolved. Without /proc, the usual folder.
inline std::filesystem::path own_folder() {
  std::error_code unknown;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  return unknown ? "/usr/bin" : program.parent_path();
}

// The words as exec() takes them. The result points into `words`.
inline std::vector<char*> to_argv(const std::vector<std::string>& words) {
  std::vector<char*> argv(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) argv[i] = const_cast<char*>(words[i].c_str());
  return argv;
}

}  // namespace headrace::transport
