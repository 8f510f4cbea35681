// The class Settings.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/host.h"

namespace headrace::python {

namespace py = pybind11;

// node.settings
struct SettingsObject {
  std::shared_ptr<Host> host;
};

void bind_settings(py::module_& module);

}  // namespace headrace::python
