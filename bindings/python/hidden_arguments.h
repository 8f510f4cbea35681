// Keeps secrets out of the TypeError with which pybind11 refuses a call. That error normally
// quotes the value of every argument.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

// Makes the constructor of `type` name only the keywords of a call that it refuses. Call this
// function after the constructor is defined, and for only one class, because the wrapper's
// docstring is static.
void hide_constructor_arguments(pybind11::handle type);

}  // namespace headrace::python
