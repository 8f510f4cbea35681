// `headrace job wait --tag`: waits until all jobs with a tag have finished.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "headrace/client.h"
#include "nodes/control/fan_out.h"

namespace headrace::cli {

// A job that was retried is not counted, because its copy has the same tags.
struct TagCounts {
  std::uint64_t waiting = 0, active = 0, succeeded = 0, failed = 0, stopped = 0;
  std::uint64_t unknown = 0;  // Finished jobs whose states are no longer in the history.
  std::string offline{};      // The name of an owner node whose jobs may be missing.

  std::uint64_t unfinished() const { return waiting + active; }
  std::uint64_t finished() const { return succeeded + failed + stopped + unknown; }
  std::uint64_t total() const { return unfinished() + finished(); }
  bool complete() const { return unfinished() == 0 && offline.empty(); }
};

// Selects the jobs with this JobInfo::tenant, which may be empty. Unset selects all jobs.
using TagTenant = std::optional<std::string>;

// Counts the jobs with the tag on all owner nodes, which read each of their jobs to answer.
Result<TagCounts> count_tag(control::FanOut& nodes, const std::string& tag,
                            const TagTenant& tenant = {});
// Says why none of the tag's jobs runs, or which owner node is offline. Empty without a reason.
std::string why_tag_waits(control::FanOut& nodes, const std::string& tag, const TagCounts& counts,
                          const TagTenant& tenant = {});

struct TagWait {
  std::string tag;
  std::optional<Millis> timeout{};
  bool json = false;
  bool has_jobs = false;  // The caller has added jobs, so finding none is not an error.
  // If empty, the jobs of a tenant count only if no other job has the tag.
  std::string tenant{};
};

// Shows a progress bar if standard error is a terminal, and prints the counts at the end. Returns
// the exit code.
int wait_for_tag(const Client& client, const TagWait& wait);

}  // namespace headrace::cli
