// Calls that never block, for event loops, on a node or a client. Each function returns as
// CallTarget::try_ask() does, and passes to `done` what its blocking form would return.
#pragma once

#include <memory>
#include <vector>

#include "headrace/jobs.h"
#include "nodes/control/call_target.h"

namespace headrace::control {

Result<bool> try_add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Millis timeout,
                     Then<JobHandle> done);
Result<bool> try_add_many(const std::shared_ptr<CallTarget>& target, std::vector<JobSpec> specs,
                          Millis timeout, Then<std::vector<JobHandle>> done);
Result<bool> try_add_workflow(const std::shared_ptr<CallTarget>& target, Workflow workflow,
                              Millis timeout, Then<JobHandle> done);
Result<bool> try_get(CallTarget& target, JobId id, Millis timeout, Then<JobInfo> done);
Result<bool> try_publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout,
                                 Then<Stored> done);

Result<bool> try_request(CallTarget& target, const OutgoingEvent& event, Then<Reply> done,
                         std::stop_token stop);

// Returns kFull for a call that has found no room.
Result<void> or_full(const Result<bool>& begun);
// The frame of each public call: checks `done`, calls `begin` and applies or_full().
template <typename T, typename Begin>
Result<void> begin_call(const Then<T>& done, const Begin& begin) {
  if (!done) return fail(Code::kInvalid, "`done` is empty; give a function");
  return or_full(begin());
}

// The call that adds one job, and a callback that turns its answer into the job's handle.
call::AddJobs add_of_one(NewJob job);
Then<Answer> with_handle(std::weak_ptr<CallTarget> target, Then<JobHandle> done);
// The handles of all jobs of an answer.
std::vector<JobHandle> to_handles(const std::shared_ptr<CallTarget>& target, const Added& added);

}  // namespace headrace::control
