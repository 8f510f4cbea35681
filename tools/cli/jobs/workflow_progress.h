// WorkflowProgress: while a command waits for a parent, shows the progress of the parent's workflow
// on standard error. For another job, it can say once why the job waits. The object has a thread of
// its own, so the command's wait is never interrupted and cannot miss the job's end.
#pragma once

#include <cstdint>
#include <thread>

#include "headrace/client.h"

namespace headrace::cli {

class WorkflowProgress final {
 public:
  // `jobs` is the size of the workflow, or 0 if that is unknown. `client` must outlive the object.
  // The destructor removes the bar, and does not wait for a node.
  WorkflowProgress(Client& client, const JobId& id, std::uint64_t jobs, bool explains);

 private:
  std::jthread thread_;
};

}  // namespace headrace::cli
