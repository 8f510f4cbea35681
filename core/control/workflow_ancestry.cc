#include "core/control/workflow_ancestry.h"

#include <utility>
#include <vector>

namespace headrace::control {
namespace {

// A parent ends last if one of its ancestors has left the history.
constexpr std::size_t kUnknownDepth = 1U << 30U;

}  // namespace

bool is_waiting_parent(const JobInfo& job) {
  return job.state == JobState::kDelayed && job.workflow && job.parts && !job.stopping;
}

std::size_t WorkflowAncestry::depth_of(const JobId& ancestor, const JobId& workflow) {
  std::vector<JobId> path;
  JobId id = ancestor;
  while (id != workflow && depths_.try_emplace(id, kUnknownDepth).second) {
    if (!parent_of_.contains(id)) {
      const auto job = ask_(call::GetJob{id, 0});
      if (!job || !job->parent) break;
      parent_of_[id] = job->parent.value_or(workflow);
    }
    path.push_back(std::exchange(id, parent_of_.at(id)));
  }
  std::size_t depth = id == workflow ? 0 : depths_.at(id);
  for (; !path.empty(); path.pop_back()) depths_[path.back()] = ++depth;
  return depth;
}

std::optional<JobId> WorkflowAncestry::known_parent_of(const JobId& job) const {
  const auto at = parent_of_.find(job);
  return at != parent_of_.end() ? std::optional(at->second) : std::nullopt;
}

}  // namespace headrace::control
