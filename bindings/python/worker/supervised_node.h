// The node and the heartbeats of a child of `headrace worker`. See nodes/runtime/supervisor.h.
#pragma once

#include <pybind11/pybind11.h>

#include <optional>

#include "nodes/runtime/supervisor.h"

namespace headrace::python {

// Returns the supervisor of the node that the calling thread is opening, if that node has one.
std::optional<runtime::Supervisor> take_supervisor();
// Whether the node that this thread is opening is the store of `headrace worker --data`.
bool take_is_service();

void bind_supervised_node(pybind11::module_& module);

}  // namespace headrace::python
