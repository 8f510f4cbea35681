// Calls that never block, for event loops, on a node or a client. Each function returns as
// CallTarget::try_ask() does, and passes to `done` what its blocking form would return.
#pragma once

#include <memory>
#include <vector>

#include "headrace/jobs.h"
#include "nodes/control/adds.h"

namespace headrace::control {

Result<bool> try_add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Deadline deadline,
                     Then<JobHandle> done);
Result<bool> try_add_many(const std::shared_ptr<CallTarget>& target, std::vector<JobSpec> specs,
                          Deadline deadline, Then<std::vector<JobHandle>> done);
Result<bool> try_add_workflow(const std::shared_ptr<CallTarget>& target, Workflow workflow,
                              Deadline deadline, Then<JobHandle> done);
Result<bool> try_get(CallTarget& target, JobId id, Deadline deadline, Then<JobInfo> done);
Result<bool> try_publish_durable(CallTarget& target, const DurableEvent& event, Deadline deadline,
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

}  // namespace headrace::control
