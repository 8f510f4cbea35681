// Reads the metrics of any member or leaf, for a Node and for a Client.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "headrace/metric.h"
#include "nodes/control/call_target.h"

namespace headrace {

// As Node::metrics(). An empty `node` means the node behind `target`.
Result<std::vector<Metric>> read_metrics(const std::shared_ptr<CallTarget>& target,
                                         std::string_view node, Millis timeout);

}  // namespace headrace
