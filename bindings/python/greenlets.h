// The native part of the support for gevent. See headrace/_greenlets.py.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

void bind_greenlets(pybind11::module_& module);

// If the program has imported gevent, makes the calls that wait let other greenlets run. Call it
// with the GIL whenever a node or a client is opened, because gevent may be imported at any time.
void cooperate_with_gevent();

}  // namespace headrace::python
