// The native part of headrace/_schedules.py: node.schedules and node.schedule.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

py::object make_schedules(std::shared_ptr<Host> host);  // Returns a headrace.Schedules.
void bind_schedules(py::module_& module, NodeClass& node);

}  // namespace headrace::python
