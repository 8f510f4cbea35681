// Failed jobs that nobody has retried or removed, in groups with the same error or the same worker.
// Any thread. read_failures() blocks, and the other functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "nodes/control/fan_out_calls.h"
#include "tools/cli/jobs/job_report.h"

namespace headrace::console {

struct FailureFilter {
  JobFilter jobs{};
  std::optional<WallTime> since{};  // The job failed at or after this time.
  std::string search{};             // A part of the error. The case of ASCII letters is ignored.
};

struct Failures {
  // The latest failure is first. The jobs have no logs and no errors of earlier attempts, and large
  // parameters are left out. JobInfo::worker is set for each job that has run.
  std::vector<JobInfo> jobs{};
  std::vector<OwnerInfo> away{};
  std::uint64_t unread = 0;  // The older failed jobs beyond limits::kConsoleFailures.
};

Result<Failures> read_failures(control::FanOut nodes, const FailureFilter& filter,
                               const cli::JobNodeNames& names);

enum class GroupBy : std::uint8_t { kError, kWorker };

struct FailureGroup {
  std::string id{};   // The same for as long as the console runs. It begins with "e" or "w".
  std::string key{};  // The pattern of the errors, or the name of the worker.
  std::vector<const JobInfo*> jobs{};
};

// The largest group is first. The jobs keep their order, and the groups point into `jobs`.
std::vector<FailureGroup> group_failures(const std::vector<JobInfo>& jobs, GroupBy by);
// The group with this ID. The group has no jobs if none is left.
FailureGroup find_failure_group(const std::vector<JobInfo>& jobs, const std::string& id);

// When the job failed.
inline WallTime failed_at(const JobInfo& job) { return job.finished.value_or(job.added); }

}  // namespace headrace::console
