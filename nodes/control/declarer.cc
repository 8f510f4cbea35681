#include "nodes/control/declarer.h"

#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "core/schedule/firing.h"
#include "core/schedule/programs.h"
#include "headrace/limits/messages.h"
#include "transport/system/programs.h"

namespace headrace::control {
namespace {

struct ThisProgram {
  // Its path, or that of its script. What else it was started with tells it from others under the
  // same launcher, and may be a secret: of that only a short hash.
  std::string name;
  std::string code;  // that path without arguments, or the text that follows `python -c`
};

ThisProgram read_this_program() {
  std::vector<std::string> words;
  std::ifstream line("/proc/self/cmdline");
  for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
  std::error_code unknown;
  const auto binary = transport::own_program();
  std::string name = binary;
  std::size_t next = 1;
  for (bool found = !binary.filename().string().starts_with("python");
       !found && next < words.size();) {
    const auto& word = words[next++];
    found = word == "-c" || word == "-m" || !word.starts_with('-');
    if (word == "-m" && next < words.size()) name = "python -m " + words[next++];
    if (!word.starts_with('-')) name = std::filesystem::absolute(word, unknown).lexically_normal();
    if (word == "-W" || word == "-X") ++next;
  }
  const bool is_inline = next > 1 && next < words.size() && words[next - 1] == "-c";
  const auto code = is_inline ? words[next] : name;
  std::string rest;
  for (; next < words.size(); ++next) rest.append(words[next]).push_back('\0');
  if (rest.empty()) return {name, code};
  const auto hash = JobId::from_halves(schedule::name_hash(rest), 0).hex();
  return {name + " #" + hash.substr(0, 6), code};
}

const ThisProgram& this_program() {
  static const ThisProgram program = read_this_program();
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
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const auto source = kind == DeclaredBy::kFile      ? std::string(path)
                      : kind == DeclaredBy::kProgram ? this_program().name
                                                     : user_name() + "@" + host.data();
  return {.kind = kind,
          .source = fit_text(source, kDeclarerBytes),
          .host = fit_text(host.data(), limits::kNameBytes)};
}

std::uint64_t handler_hash(std::string_view handler) {
  return handler.empty() ? 0 : schedule::name_hash((this_program().code + '\n').append(handler));
}

ProgramIdentity program_identity(const ScheduleSpec& spec) {
  ProgramIdentity identity;
  for (const auto& name : spec.program) {
    if (identity.names.size() < ProgramIdentity::kNames)
      identity.names.push_back(schedule::name_hash(name));
  }
  if (identity.names.empty())
    identity.names.push_back(schedule::name_hash(schedule::program_file(this_program().name)));
  if (!spec.handler.empty()) identity.handler = schedule::name_hash(spec.handler);
  return identity;
}

}  // namespace headrace::control
