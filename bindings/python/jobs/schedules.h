// What headrace/_schedules.py stands on: node.schedules and node.schedule.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

py::object make_schedules(std::shared_ptr<Host> host);  // a headrace.Schedules
void bind_schedules(py::module_& module, NodeClass& node);

}  // namespace headrace::python
