// Log messages. Each message has a level and a stable code, which programs can match on.
//
// The code is written where the message is logged, so a new code recompiles only that file:
//
//   turn.note(LogCode::warning("job.read_failed"), "cannot read waiting jobs: " + why);
//
// docs/reference/log-messages.md lists every code, and a test compares that page with the source.
// The text of a message may change. A released code keeps its name and its meaning.
#pragma once

#include <functional>
#include <string>

#include "headrace/note_level.h"

namespace headrace {

class LogCode final {
 public:
  // `name` is a string literal of the form "subject.what_happened".
  static constexpr LogCode info(const char* name) { return {NoteLevel::kInformation, name}; }
  static constexpr LogCode warning(const char* name) { return {NoteLevel::kWarning, name}; }

  constexpr NoteLevel level() const { return level_; }
  constexpr const char* name() const { return name_; }

 private:
  constexpr LogCode(NoteLevel level, const char* name) : level_(level), name_(name) {}

  NoteLevel level_;
  const char* name_;
};

// A log message that a state machine returns to its owner.
struct Note {
  LogCode code;
  std::string text;
};

// Receives the log messages of a part that is not a state machine.
using Log = std::function<void(LogCode code, std::string text)>;

}  // namespace headrace
