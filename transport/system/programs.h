// Helps to start other programs.
#pragma once

#include <cerrno>
#include <filesystem>
#include <string>
#include <vector>

namespace headrace::transport {

// The running program, with links resolved. Without /proc, the name by which it was started.
inline std::filesystem::path own_program() {
  std::error_code unknown;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  return unknown ? program_invocation_name : program;
}

// The words as exec() takes them. The result points into `words`.
inline std::vector<char*> to_argv(const std::vector<std::string>& words) {
  std::vector<char*> argv(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) argv[i] = const_cast<char*>(words[i].c_str());
  return argv;
}

}  // namespace headrace::transport
