// ProgressBar: shows on standard error how many jobs have finished, and why the others wait. The
// bar appears only in a terminal. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "tools/cli/jobs/tag_wait.h"

namespace headrace::cli {

class ProgressBar final {
 public:
  explicit ProgressBar(std::string label);

  bool is_visible() const { return terminal_; }
  void show(const TagCounts& counts);
  // Says why nothing happens, unless the last message said the same.
  void note(const std::string& why);
  void clear() const;

 private:
  const std::string label_;
  const bool terminal_;
  std::chrono::steady_clock::time_point began_{};
  std::uint64_t finished_at_start_ = 0;
  std::string noted_;
};

// A count reads all retained jobs, so the pause after a slow count is longer.
Millis pause_after_count(std::chrono::steady_clock::duration took);

}  // namespace headrace::cli
