// The native part of headrace.outbox: the relay of nodes/database over a Python connection.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

void bind_database(py::module_& module, NodeClass& node);
void stop_relays(const NodeObject& node);  // Call it before the node closes.

}  // namespace headrace::python
