// WorkflowAncestry: finds out how deep the parents of a workflow lie, so that a change can end them
// from the root downwards. Parents that were not noted are looked up.
#pragma once

#include <map>
#include <optional>

#include "core/control/call_channel.h"

namespace headrace::control {

// Whether the job starts or fails when its last part ends.
bool is_waiting_parent(const JobInfo& job);

class WorkflowAncestry final {
 public:
  explicit WorkflowAncestry(CallChannel& ask) : ask_(ask) {}  // `ask` must outlive this object.

  void note(const JobId& job, const JobId& parent) { parent_of_[job] = parent; }
  // The root of the `workflow` has the depth 0.
  std::size_t depth_of(const JobId& ancestor, const JobId& workflow);
  std::optional<JobId> known_parent_of(const JobId& job) const;

 private:
  CallChannel& ask_;
  std::map<JobId, JobId> parent_of_;
  std::map<JobId, std::size_t> depths_;
};

}  // namespace headrace::control
