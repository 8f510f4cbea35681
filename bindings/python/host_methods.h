// The methods that Node and Client have in common.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

// `type` is the class Node or the class Client.
void bind_host_methods(pybind11::handle type);

}  // namespace headrace::python
