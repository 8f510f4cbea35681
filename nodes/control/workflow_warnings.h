// Warns the caller of a workflow about an option that is accepted, but cannot do what it promises.
//
// A parent takes its ordering key only after its parts have finished, so key_until=done on a parent
// does not order whole workflows. Any thread may call these functions.
#pragma once

#include <optional>

#include "core/base/log.h"
#include "headrace/bytes.h"
#include "headrace/workflow.h"

namespace headrace {

class CallTarget;

namespace control {

std::optional<Note> workflow_warning(const Workflow& workflow);
// The same for the encoded outputs of a handler, which include the workflow that it returns.
std::optional<Note> workflow_warning(BytesView items);
// Writes the warning, if there is one, to the log of the target's program.
void warn_of_workflow(CallTarget& target, const Workflow& workflow);

}  // namespace control
}  // namespace headrace
