// Reads the metrics of any member, for a Node and for a Client.
#pragma once

#include <string_view>
#include <vector>

#include "headrace/metric.h"
#include "nodes/control/call_target.h"

namespace headrace {

// As Node::metrics(). An empty `node` means the node behind `target`.
Result<std::vector<Metric>> read_metrics(CallTarget& target, std::string_view node, Millis timeout);

}  // namespace headrace
