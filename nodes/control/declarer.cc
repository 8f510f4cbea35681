#include "nodes/control/declarer.h"

#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "core/call/schedule_codec.h"

namespace headrace::control {
namespace {

// No further argument: one may be a secret.
std::string program_path() {
  std::error_code unknown;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
  if (!program.filename().string().starts_with("python")) return program;
  std::ifstream line("/proc/self/cmdline");
  std::string word;
  std::getline(line, word, '\0');
  while (std::getline(line, word, '\0') && word != "-c") {
    if (word == "-m" && std::getline(line, word, '\0')) return "python -m " + word;
    if (!word.starts_with('-')) return std::filesystem::absolute(word, unknown).lexically_normal();
    if (word == "-W" || word == "-X") std::getline(line, word, '\0');
  }
  return program;
}

std::string user_name() {
  for (const char* variable : {"SUDO_USER", "USER", "LOGNAME"}) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only who sets one races
    if (const char* name = std::getenv(variable); name != nullptr && *name != '\0') return name;
  }
  return ::geteuid() == 0 ? "root" : "user " + std::to_string(::geteuid());
}

}  // namespace

Declarer this_declarer(DeclaredBy kind, std::string_view path) {
  static const std::string program = program_path();
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const auto source = kind == DeclaredBy::kFile      ? std::string(path)
                      : kind == DeclaredBy::kProgram ? program
                                                     : user_name() + "@" + host.data();
  return {.kind = kind,
          .source = fit_text(source, kDeclarerBytes),
          .host = fit_text(host.data(), limits::kNameBytes)};
}

}  // namespace headrace::control
