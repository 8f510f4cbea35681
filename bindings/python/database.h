// What stands behind headrace.outbox: the relay of nodes/database over a connection that Python has made.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

void bind_database(py::module_& module, NodeClass& node);
void stop_relays(const NodeObject& node);  // before it closes

}  // namespace headrace::python
