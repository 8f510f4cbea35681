// Gives the module the docstrings and signatures of its stubs, for help() and inspect.signature().
#pragma once

#include <pybind11/pybind11.h>

#include <string_view>

namespace headrace::python {

// Returns the docstring of a class, or null if the stubs have none. Pass it when you create a class
// that has a constructor or is immutable, because apply_docstrings() is too late for those.
const char* class_docstring(std::string_view type) noexcept;

// Documents the remaining classes, and all methods and properties. Call it once, after the module's
// last definition.
void apply_docstrings(const pybind11::module_& module);

}  // namespace headrace::python
