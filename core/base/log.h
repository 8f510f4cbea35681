// Log messages. Each message has a level and a stable code, which programs can match on.
//
// The code is written where the message is logged, so a new code recompiles only that file:
//
//   turn.note(LogCode::warning("job.read_failed"), "cannot read waiting jobs: " + why);
//
// docs/reference/log-messages.md lists every code, and a test compares that page with the source.
// The text of a message may change. A released code keeps its name and its meaning.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "headrace/note_level.h"

namespace headrace {

// A program's log callback gets no debug messages, and gets errors as warnings. See NoteLevel.
enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError };

class LogCode final {
 public:
  // `name` is a string literal of the form "subject.what_happened".
  static constexpr LogCode debug(const char* name) { return {LogLevel::kDebug, name}; }
  static constexpr LogCode info(const char* name) { return {LogLevel::kInfo, name}; }
  static constexpr LogCode warning(const char* name) { return {LogLevel::kWarning, name}; }
  // Work is refused, lost or stalled until a person acts.
  static constexpr LogCode error(const char* name) { return {LogLevel::kError, name}; }

  constexpr LogLevel log_level() const { return level_; }
  constexpr NoteLevel level() const {
    return level_ < LogLevel::kWarning ? NoteLevel::kInformation : NoteLevel::kWarning;
  }
  constexpr const char* name() const { return name_; }

 private:
  constexpr LogCode(LogLevel level, const char* name) : level_(level), name_(name) {}

  LogLevel level_;
  const char* name_;
};

// A log message that a state machine returns to its owner.
struct Note {
  LogCode code;
  std::string text;
};

// Receives the log messages of a part that is not a state machine.
using Log = std::function<void(LogCode code, std::string text)>;

// Receives all log messages of a node that belongs to the program `headrace`. Any thread may call.
struct LogSink {
  Log write{};
  std::function<bool(LogLevel)> wants{};
};

}  // namespace headrace
