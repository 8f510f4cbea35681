#include "tools/bench/python_pair.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "core/base/check.h"
#include "tools/bench/meeting.h"
#include "transport/system/programs.h"

namespace headrace::bench {
namespace {

// A process's output, in memory. Reading does not move the file offset, which the writer shares.
class Output final {
 public:
  Output() : fd_(::memfd_create("headrace-bench", MFD_CLOEXEC)) { HEADRACE_CHECK(fd_ >= 0); }
  ~Output() { ::close(fd_); }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  int fd() const { return fd_; }
  std::string text() const {
    struct stat status {};
    HEADRACE_CHECK(::fstat(fd_, &status) == 0);
    std::string text(static_cast<std::size_t>(status.st_size), '\0');
    const auto size = ::pread(fd_, text.data(), text.size(), 0);
    text.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
    return text;
  }
  // Ignores a line that is still being written.
  std::string last_line() const {
    const auto all = text();
    return last_line_of(std::string_view(all).substr(0, all.find_last_of('\n') + 1));
  }

 private:
  int fd_;
};

// The pipe from the first process to the second.
class Pipe final {
 public:
  Pipe() { HEADRACE_CHECK(::pipe2(ends_.data(), O_CLOEXEC) == 0); }
  ~Pipe() {
    for (const int end : ends_) ::close(end);
  }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  int out() const { return ends_[0]; }
  int in() const { return ends_[1]; }

 private:
  std::array<int, 2> ends_{};
};

// Replaces the calling process with the interpreter, in the given role, or runs `pair.first`.
Result<void> become(const PythonPair& pair, const char* role, int input, int output, int errors) {
  ::dup2(input, STDIN_FILENO);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(errors, STDERR_FILENO);
  const bool is_first = role == pair.roles.front();
  pair.machines.enter(is_first ? 0 : 1);
  if (is_first && pair.first) return pair.first();
  std::vector<const char*> words{pair.interpreter.c_str(), "-c", pair.program, role};
  for (const auto& argument : pair.arguments) words.push_back(argument.c_str());
  words.push_back(nullptr);
  ::execvp(words.front(), const_cast<char* const*>(words.data()));
  return fail(Code::kInternal, "cannot start " + pair.interpreter + ": " + std::strerror(errno));
}

}  // namespace

std::string usual_interpreter() {
  std::error_code none;
  const auto build = transport::own_program() / "../../../venv";
  const auto python = build.lexically_normal() / "bin/python";
  return std::filesystem::exists(python, none) ? python.string() : "python3";
}

Result<nlohmann::json> run_pair(const PythonPair& pair, const Progress& progress) {
  const auto cpu = [&](unsigned role) { return pair.pin ? cpu_for(role) : std::nullopt; };
  const Pipe pipe;
  const Output figures;
  const std::array<Output, 2> errors;  // In one file, the lines of the two would mix.
  Crew crew;
  const auto start = [&](unsigned role, int input, int output) {
    const Output& own = errors.at(role);
    return crew.start(
        pair.roles.at(role), cpu(role),
        [&] { return become(pair, pair.roles.at(role), input, output, own.fd()); },
        [&own] { return last_line_of(own.text()); });
  };
  auto started = start(0, STDIN_FILENO, pipe.in());
  if (started) started = start(1, pipe.out(), figures.fd());
  if (!started) return fail(started.error());
  const auto tick = [&] {
    if (!progress) return;
    const auto seen = nlohmann::json::parse(figures.last_line(), nullptr, false);
    const auto count = static_cast<double>(pair.count);
    progress(pair.what, seen.is_number() ? seen.get<double>() / count : 0);
  };
  if (const auto ended = crew.wait(kCase, tick); !ended) return fail(ended.error());
  auto report = nlohmann::json::parse(figures.last_line(), nullptr, false);
  if (!report.is_object()) {
    return fail(Code::kInternal, pair.interpreter + " told no figures; is it a Python?");
  }
  return report;
}

}  // namespace headrace::bench
