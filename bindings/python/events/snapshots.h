// Copies of an event's contents for headrace.aio, whose calls run later than they are made.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

void bind_snapshots(pybind11::module_& module);

}  // namespace headrace::python
