// The calls behind Outbox, for the outbox of any node that has a store. The caller's node forwards
// each call to the node `at`. A zero ID means the caller's owner node.
//
// Each function blocks. Any thread except the node's loop.
#pragma once

#include <string>
#include <vector>

#include "nodes/control/fan_out.h"

namespace headrace::control {

Result<OutboxInfo> outbox_info(const Line& ask, const NodeId& at, const std::string& destination);
// The same as a call of a round. This function does not wait for the answer.
void ask_outbox_info(FanOut& nodes, const NodeId& at, const std::string& destination,
                     Then<OutboxInfo> use);
Result<std::vector<OutboxRow>> outbox_rows(const Line& ask, const NodeId& at,
                                           const RowFilter& filter);
// Returns the number of rows that the change has affected.
Result<std::uint64_t> ask_outbox_change(const Line& ask, call::ChangeOutbox change);

}  // namespace headrace::control
