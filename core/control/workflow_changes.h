// The caller's side of the stop and the retry of a workflow. The owners carry both out. Each
// function blocks, and can safely be repeated.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/control/job_change.h"
#include "core/control/owner_search.h"

namespace headrace::control {

// Returns the root's first ID if the filter selects a whole workflow by its tag.
std::optional<JobId> whole_workflow_of(const JobFilter& filter);
// Whether the job is a root that has finished without success, and has not been retried.
bool is_unsuccessful_root(const JobInfo& job);
// Whether the job is a root that has unfinished parts, or had such parts when it finished.
bool is_root_with_open_parts(const JobInfo& job);

enum class Follow : std::uint8_t { kNothing, kRoots, kAllJobs };
// Returns the job's latest copy, if the job is one to follow. A root is found even if its earlier
// copies have left the history.
Result<JobInfo> find_latest(CallChannel& ask, const JobId& id, Follow follow);

// The workflows that one call stops.
class WorkflowStops final {
 public:
  WorkflowStops(CallChannel& ask, const ChangeOptions& options);

  // An owner has given this answer to a change that ends `jobs`.
  void add(const std::vector<const JobInfo*>& jobs, const ChangedJobs& changed);
  // Stops the workflows of finished roots at one owner.
  Result<void> add_finished(const std::vector<const JobInfo*>& roots);
  // Stores a stop at one of the `owners`, if the filter selects a whole workflow by its tag.
  Result<void> add_tag(const JobFilter& filter, const std::vector<NodeId>& owners);
  // Stores such a stop at `owner`, unless that node is unreachable. With `only_stores`, the owner
  // leaves the jobs to the caller until finish(), or for a second.
  Result<void> store_for_tag(const JobId& root, const NodeId& owner, bool only_stores);
  bool contains(const JobId& root) const { return added_.contains(root); }
  bool is_stored_at(const NodeId& owner, const JobId& root) const;

  // Waits for the confirmations. An owner that gives none joins `away`, or else causes kUnreachable.
  Result<void> finish(std::vector<OwnerInfo>* away = nullptr);

 private:
  Result<void> confirm(const NodeId& owner, const std::vector<JobId>& roots);
  Result<void> report_unconfirmed(std::vector<OwnerInfo>* away) const;

  CallChannel& ask_;
  StopOptions options_;
  std::set<JobId> added_, false_roots_;
  std::map<NodeId, std::set<JobId>> stored_;  // By the owner that has the stop.
  std::set<NodeId> unconfirmed_;
  std::string refused_kill_;
};

struct JobToRetry {
  std::uint64_t number = 0;
  std::optional<JobId> part_of{};  // The workflow, if the job has a parent.
  bool is_parent = false;
};
JobToRetry to_retry(const JobInfo& job);

// Retries jobs of one owner, and each parent together with the unsuccessful jobs below it. The retry
// waits up to `patience` for jobs that are being stopped. `refused` collects the workflows whose roots
// are refused, and whose other jobs are then left alone.
Result<ChangedJobs> retry_jobs(CallChannel& ask, const NodeId& owner,
                               const std::vector<JobToRetry>& jobs, Millis patience,
                               std::set<JobId>& refused);

}  // namespace headrace::control
