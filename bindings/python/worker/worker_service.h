// The class _Service, through which `headrace worker` serves --http and notifies systemd as a
// daemon does.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

void bind_worker_service(pybind11::module_& module);

}  // namespace headrace::python
