// Searches the owner nodes of a cluster for jobs. Each function blocks in its CallChannel.
#pragma once

#include <functional>
#include <optional>
#include <set>

#include "core/control/call_channel.h"

namespace headrace::control {

// Asks all `owners` that are not away, in one round. `use` gets each answer or error, and may make
// further calls to that owner. If `use` returns kTimeout or kUnreachable, the owner is marked as
// away. Fails with any other error of `use`, and if all owners are away.
Result<void> ask_owners(CallChannel& ask, std::vector<OwnerInfo>& owners,
                        const std::function<call::Any(const OwnerInfo&)>& call_for,
                        const std::function<Result<void>(const OwnerInfo&, Result<Answer>)>& use);
std::vector<OwnerInfo> away_among(std::vector<OwnerInfo> owners);

// Finds up to the filter's limit of jobs, in as many calls as that takes, and advances `query` past
// them. `first` is the answer to the first call, if that call has been made already.
Result<FoundJobs> find_at(CallChannel& ask, JobFilter filter, JobQuery& query,
                          std::optional<FoundJobs> first = {});

// Which owner nodes a search has not covered. See JobPage and FoundJobs.
struct Uncovered {
  std::vector<OwnerInfo> away{};
  bool partial = false;
  std::string queue_elsewhere{};
};
// Finds the jobs that match `filter` at each owner node that the filter covers, up to the filter's
// limit for each owner. `prepare` completes the query for one owner. `use` gets the jobs and the
// query, which has advanced past these jobs.
struct OwnerSearch {
  JobFilter filter;
  std::function<void(JobQuery&)> prepare;
  std::function<Result<void>(JobQuery&, FoundJobs)> use;
};
Result<Uncovered> search_owners(CallChannel& ask, const OwnerSearch& search);

// Adds to `open` the workflows in which a finished parent at `owner` still has unfinished parts. A
// workflow whose root has finished has such a parent at some owner until all its jobs have finished.
Result<void> find_open_workflows(CallChannel& ask, const NodeId& owner, std::set<JobId>& open);

// kNotFound if no job was `found` and the filter's queue does not exist. A queue that was removed
// may still have finished jobs.
Result<void> check_queue(CallChannel& ask, const JobFilter& filter, bool found);

}  // namespace headrace::control
