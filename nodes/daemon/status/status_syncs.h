// Waits until each store of a survey has shown that its disk works, or that its disk hangs.
//
// An idle store knows nothing about its disk, and a write that has just begun is no stall yet. A
// caller that takes only one survey needs the outcome of that write. Any thread except the node's loop.
#pragma once

#include "core/peer/stalls.h"
#include "nodes/daemon/status/status_survey.h"

namespace headrace::status {

// Updates the facts about progress in `survey`, and marks each store that has shown neither. Takes one
// sync if all disks work, and otherwise up to `stall_after` plus `timeout`. `timeout` also applies to
// each round of questions.
void await_syncs(const std::shared_ptr<CallTarget>& target, Survey& survey, Millis timeout,
                 Millis stall_after = progress::kShortestStall);

}  // namespace headrace::status
