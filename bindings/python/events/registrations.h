// The classes Registration, RegistrationInfo and Subscription, and the methods of Node that make them.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

void bind_registrations(py::module_& module, NodeClass& node);

}  // namespace headrace::python
