#include "tools/cli/log_options.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <mutex>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/time.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

struct LogLevelName {
  const char* name;
  const char* label;
  const char* syslog;  // The prefix by which the journal learns the priority.
};
constexpr std::array<LogLevelName, 4> kLogLevels{{{"debug", "DEBUG", "<7>"},
                                                  {"info", "INFO", "<6>"},
                                                  {"warning", "WARNING", "<4>"},
                                                  {"error", "ERROR", "<3>"}}};
constexpr std::size_t kLogLineBytes = 8000;

// systemd names the device and inode of the journal's stream in this variable.
bool logs_to_journal() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat about {};
  return stream != nullptr && ::fstat(STDERR_FILENO, &about) == 0 &&
         stream == std::to_string(about.st_dev) + ':' + std::to_string(about.st_ino);
}

}  // namespace

struct LogWriter::State {
  void write(LogCode code, const std::string& text);

  const bool journal = logs_to_journal();
  std::atomic<LogLevel> least{LogLevel::kInfo};
  std::atomic<bool> json{false};
  std::mutex mutex;
  std::string node;  // Guarded by `mutex`.
};

void LogWriter::State::write(LogCode code, const std::string& text) {
  if (code.log_level() < least) return;
  const auto& level = kLogLevels.at(static_cast<std::size_t>(code.log_level()));
  const auto time = format_rfc3339(std::chrono::floor<Micros>(std::chrono::system_clock::now()));
  std::string out = journal ? level.syslog : "";
  if (json) {
    const std::lock_guard lock(mutex);
    out += line({{"time", time},
                 {"level", level.name},
                 {"code", code.name()},
                 {"node", node},
                 {"message", fit_text(text, kLogLineBytes)}});
  } else {
    if (!journal) out += time + ' ' + level.label + ' ';
    out += std::string(code.name()) + ": " + printable(text, kLogLineBytes);
  }
  std::cerr << out + '\n';  // In one write, because several threads log.
}

void declare_log_options(Options& options, const char* default_level) {
  options.group("Logging")("log-level", text_value("LEVEL")->default_value(default_level),
                           "The lowest level to log: debug, info, warning or error.")(
      "log-format", text_value("FORMAT")->default_value("text"),
      "text, or json for one object on each line.");
}

LogWriter::LogWriter() : state_(std::make_shared<State>()) {}

Result<void> LogWriter::apply(const Options& options) {
  auto name = plain_name(options.text("log-level"));
  if (name == "warn") name = "warning";
  const auto* level = std::ranges::find_if(
      kLogLevels, [&name](const LogLevelName& known) { return name == known.name; });
  if (level == kLogLevels.end()) {
    return fail(Code::kInvalid, "option --log-level: " + shown(options.text("log-level")) +
                                    " is not debug, info, warning or error");
  }
  const auto format = plain_name(options.text("log-format"));
  if (format != "text" && format != "json") {
    return fail(Code::kInvalid, "option --log-format: " + shown(options.text("log-format")) +
                                    " is neither text nor json");
  }
  state_->least = static_cast<LogLevel>(level - kLogLevels.begin());
  state_->json = format == "json";
  return {};
}

void LogWriter::set_node(std::string name) {
  const std::lock_guard lock(state_->mutex);
  state_->node = std::move(name);
}

Log LogWriter::log() const {
  return [state = state_](LogCode code, const std::string& text) { state->write(code, text); };
}

LogSink LogWriter::sink() const {
  return {log(), [state = state_](LogLevel level) { return level >= state->least; }};
}

}  // namespace headrace::cli
