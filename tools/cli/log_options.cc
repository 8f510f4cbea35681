#include "tools/cli/log_options.h"

#include <iostream>

#include "core/base/words.h"
#include "headrace/time.h"

namespace headrace::cli {

namespace {

void print_line(const std::string& text) {
  const auto now = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  // One write a line: notes come from several threads.
  std::cerr << format_rfc3339(now) + ' ' + text + '\n';
}

}  // namespace

Log LogWriter::log() const {
  return [](LogCode /*code*/, const std::string& text) { print_line(text); };
}

std::function<void(const NodeNote&)> LogWriter::notes() const {
  return [](const NodeNote& note) { print_line(note.text); };
}

}  // namespace headrace::cli
