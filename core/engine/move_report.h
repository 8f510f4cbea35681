// Describes what a store has yet to move to the node that keeps its jobs, and what stays behind.
#pragma once

#include "core/call/move_report.h"

namespace headrace {

struct StoreParts;

// Reads nothing from the disk. Called by the thread that owns `parts`.
call::MoveReport report_move(const StoreParts& parts);

}  // namespace headrace
