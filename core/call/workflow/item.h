// The encoding of a workflow as one of the Items that commit together (core/call/event_row.h).
//
// The item is a map with one entry. The key says whether a handler has returned the workflow. The
// value lists the jobs, each after its parent. A job names its parent only by position, so a caller
// cannot attach a job to another workflow. All functions are pure.
#pragma once

#include <cstddef>
#include <vector>

#include "core/call/job/new_job.h"
#include "headrace/workflow.h"

namespace headrace {

enum class WorkflowOrigin : std::uint8_t { kAdded, kReturned };

// The digests that the root gets. See JobExtras.
struct RootDigests {
  BytesView request{};
  bool of_content = false;  // For a root whose ID the caller has chosen.
};

// Returns the number of jobs. `items` is unchanged after an error, whose message names the job.
Result<std::size_t> append_workflow(Bytes& items, Workflow workflow, WorkflowOrigin origin,
                                    RootDigests digests = {});
tl::unexpected<Error> workflow_too_large(const std::string& limit);
// Refuses KeyUntil::kDone for a job with parts, which takes its ordering key only after them.
Error parts_would_not_wait(std::string_view parent);
std::optional<OnFailure> parse_on_failure(std::string_view word);  // "fail", "run" or "stop".

bool is_workflow_item(BytesView item);
// Reads `items` only as far as it is well-formed, and decodes no item.
bool has_workflow(BytesView items);
// Appends the jobs with their NewJob::step. The caller applies check_new(). Fails with kInvalid.
Result<void> read_workflow(BytesView item, std::vector<NewJob>& jobs);

}  // namespace headrace
