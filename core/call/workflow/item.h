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

// Returns the number of jobs. `items` is unchanged after an error, whose message names the job.
// The root gets `request_digest` (see JobExtras).
Result<std::size_t> append_workflow(Bytes& items, Workflow workflow, WorkflowOrigin origin,
                                    BytesView request_digest = {});
tl::unexpected<Error> workflow_too_large(const std::string& limit);
std::optional<OnFailure> parse_on_failure(std::string_view word);  // "fail", "run" or "stop".

bool is_workflow_item(BytesView item);
// Reads `items` only as far as it is well-formed, and decodes no item.
bool has_workflow(BytesView items);
// Appends the jobs with their NewJob::step. The caller applies check_new(). Fails with kInvalid.
Result<void> read_workflow(BytesView item, std::vector<NewJob>& jobs);

}  // namespace headrace
