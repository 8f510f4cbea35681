// `headrace job wait --tag`: waits until all jobs with a tag have finished.
#pragma once

#include <optional>
#include <string>

#include "headrace/client.h"

namespace headrace::cli {

struct TagWait {
  std::string tag;
  std::optional<Millis> timeout{};
  bool json = false;
  bool has_jobs = false;  // The caller has added jobs, so finding none is not an error.
};

// Shows a progress bar if standard error is a terminal, and prints the counts at the end. Returns
// the exit code.
int wait_for_tag(const Client& client, const TagWait& wait);

}  // namespace headrace::cli
