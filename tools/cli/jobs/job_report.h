// Formats jobs as human-readable text.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "headrace/job.h"
#include "headrace/member.h"

namespace headrace::cli {

// The names of nodes. A node that is no longer a member appears with its ID.
class JobNodeNames final {
 public:
  explicit JobNodeNames(const std::vector<Member>& members = {});
  std::string of(const NodeId& node) const;
  std::string worker_of(const JobInfo& job) const;  // Empty if the job has never been dispatched.

 private:
  std::map<NodeId, std::string> names_;
};

std::string count_of_jobs(std::uint64_t count);  // "1 job", "2 jobs".
// Unlike JobInfo::attempt, this number includes a last run that succeeded or was stopped.
unsigned runs_of(const JobInfo& job);

// The table of `job list`. Unless it is `wide`, it fits the terminal and has short IDs and ages.
// Short IDs are longer in a cluster with `several_owners`, so that each still names one job.
std::string job_table(const std::vector<JobInfo>& jobs, const JobNodeNames& names, bool wide,
                      bool several_owners = false);

}  // namespace headrace::cli
