// The classes Registration, RegistrationInfo and Subscription, and the Node methods that make them.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

void bind_registrations(py::module_& module, NodeClass& node);

}  // namespace headrace::python
