// Asks the owner nodes of a cluster, for JobControl and Queues. Each function blocks the caller's
// thread.
#pragma once

#include <functional>
#include <set>
#include <variant>

#include "headrace/job_control.h"
#include "nodes/control/fan_out.h"

namespace headrace::control {

// Asks all `owners` that are not away, in one round. `use` gets each answer or error, and may make
// further calls to that owner. If `use` returns kTimeout or kUnreachable, the owner is marked as
// away. Fails with any other error of `use`, and if all owners are away.
Result<void> ask_owners(FanOut& nodes, std::vector<OwnerInfo>& owners,
                        const std::function<call::Any(const OwnerInfo&)>& call_for,
                        const std::function<Result<void>(const OwnerInfo&, Result<Answer>)>& use);
std::vector<OwnerInfo> away_among(std::vector<OwnerInfo> owners);

// Returns the online node with a store that has this name or ID. Fails with kNotFound,
// kUnreachable or kInvalid.
Result<NodeId> owner_named(const Line& ask, const std::string& name);

// Which owner nodes a search has not covered. See JobPage.
struct Uncovered {
  std::vector<OwnerInfo> away{};
  bool partial = false;
};
// Finds the jobs that match `filter` at each owner node that the filter covers, up to the filter's
// limit for each owner. `prepare` completes the query for one owner. `use` gets the jobs and the
// query, which has advanced past these jobs.
struct OwnerSearch {
  JobFilter filter;
  std::function<void(JobQuery&)> prepare;
  std::function<Result<void>(JobQuery&, FoundJobs)> use;
};
Result<Uncovered> search_owners(FanOut& nodes, const OwnerSearch& search);

// A node that is too old for a change gives kUnreachable too, but still answers a search.
bool answers_searches(const Line& ask, const NodeId& owner);

using How = call::ChangeJobs::How;
using ChangeOptions = std::variant<StopOptions, JobChange>;
// Sends `call` together with its options. Fails if the owner has ignored the options.
Result<ChangedJobs> ask_change(const Line& ask, call::ChangeJobs call,
                               const ChangeOptions& options);
// Returns the change for a job, or nothing to leave the job as it is.
using Choose = std::function<std::optional<How>(const JobInfo& job)>;
// kWorkflows is for changes that end jobs. It also stops the other jobs of each workflow whose root
// is ended now, or was ended by an earlier call that failed halfway.
// kOnePass is like kJobs, but can miss the jobs that move between owners meanwhile.
enum class Scope : std::uint8_t { kWorkflows, kJobs, kOnePass };
// Changes 1 to limits::kChangedJobs jobs of one owner node, and adds the outcome to `tally`.
Result<void> change_page(const Line& ask, const std::vector<JobInfo>& jobs, const Choose& choose,
                         JobTally& tally, const ChangeOptions& options = {});
// Unless the scope is kOnePass, `choose` may be called several times for a job.
Result<JobTally> change_all(const Line& ask, JobFilter filter, const Choose& choose,
                            Scope scope = Scope::kJobs, const ChangeOptions& options = {});

// Adds to `open` the workflows in which a finished parent at `owner` still has unfinished parts. A
// workflow whose root has finished has such a parent at some owner until all its jobs have finished.
Result<void> find_open_workflows(const Line& ask, const NodeId& owner, std::set<JobId>& open);

// kNotFound if no job was `found` and the filter's queue does not exist. A queue that was removed
// may still have finished jobs.
Result<void> check_queue(const Line& ask, const JobFilter& filter, bool found);

}  // namespace headrace::control
