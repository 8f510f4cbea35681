#include "bindings/python/jobs/job_lines.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <ctime>
#include <utility>

#include "bindings/python/interpreter.h"
#include "bindings/python/worker/standard_streams.h"
#include "headrace/time.h"

namespace headrace::python {
namespace {

void append_thousandths(std::string& text, std::int64_t milliseconds) {
  for (const int place : {100, 10, 1}) text += static_cast<char>('0' + milliseconds / place % 10);
}

void append_job_message(std::string& text, const JobLine& line) {
  text.append("job ").append(line.id.hex()).append(" at ").append(line.topic);
  if (line.outcome.empty()) {
    text.append(" started, attempt ").append(std::to_string(line.attempt));
    return;
  }
  const std::int64_t milliseconds = std::llround(line.seconds * 1000);
  text.append(" ").append(line.outcome).append(" after ");
  text.append(std::to_string(milliseconds / 1000)).append(".");
  append_thousandths(text, milliseconds);
  text += 's';
}

bool is_printable_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

// Formats lines as _FORMAT in headrace/_worker/logs.py defines them.
class JobLineFormatter final {
 public:
  std::string_view format(const JobLine& line) {
    const auto now = std::chrono::floor<Millis>(std::chrono::system_clock::now());
    const std::int64_t milliseconds = now.time_since_epoch().count();
    if (std::exchange(prefix_time_, milliseconds) != milliseconds) renew_prefix();
    text_.resize(prefix_size_);
    append_job_message(text_, line);
    return text_ += '\n';
  }

 private:
  void renew_prefix() {
    const std::time_t seconds = prefix_time_ / 1000;
    std::tm local{};
    ::localtime_r(&seconds, &local);
    std::array<char, 32> date{};
    text_.assign(date.data(), std::strftime(date.data(), date.size(), "%F %T,", &local));
    append_thousandths(text_, prefix_time_);
    prefix_size_ = text_.append(" INFO [").append(std::to_string(::getpid())).append("] ").size();
  }

  std::string text_;  // The last line. The lines of one millisecond share its prefix.
  std::size_t prefix_size_ = 0;
  std::int64_t prefix_time_ = -1;  // In milliseconds since 1970.
};

}  // namespace

std::string message_of(const JobLine& line) {
  std::string text;
  append_job_message(text, line);
  return text;
}

std::string_view write_line(int descriptor, const JobLine& line) {
  thread_local JobLineFormatter formatter;
  const std::string_view text = formatter.format(line);
  if (descriptor < 0 || !is_printable_ascii(line.topic) || !is_printable_ascii(line.outcome))
    return text;
  const GilRelease released;
  const auto written = write_or_drop(descriptor, text);
  return written > 0 ? text.substr(static_cast<std::size_t>(written)) : text;
}

}  // namespace headrace::python
