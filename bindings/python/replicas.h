// The class Replicas.
#pragma once

#include <pybind11/pybind11.h>

#include "bindings/python/host.h"

namespace headrace::python {

// node.replicas
struct ReplicasObject {
  std::shared_ptr<Host> host;
};

void bind_replicas(pybind11::module_& module);

}  // namespace headrace::python
