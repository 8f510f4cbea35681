// Turns one durable event or one workflow into a call, and reads the answer. Nodes and clients both use this.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::control {

Result<call::Transact> to_call(const DurableEvent& event, const EventId& id);
Result<Stored> to_stored(const Result<Answer>& answer, const EventId& id);
Result<Stored> publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout);

// The call has one item. `root` is the ID that the workflow's root has or was given.
struct WorkflowCall {
  call::Transact call{};
  JobId root{};
};
Result<WorkflowCall> to_call(Workflow workflow, BytesView request_digest = {});
Result<JobHandle> to_root_handle(std::shared_ptr<CallTarget> target, const Result<Answer>& answer,
                                 const JobId& root);
Result<JobHandle> add_workflow(const std::shared_ptr<CallTarget>& target, Workflow workflow,
                               Deadline deadline);

}  // namespace headrace::control
