// The classes Queues and Queue.
#pragma once

#include <pybind11/pybind11.h>

#include "bindings/python/host.h"

namespace headrace::python {

// node.queues
struct QueuesObject {
  std::shared_ptr<Host> host;
};

void bind_queues(pybind11::module_& module);

}  // namespace headrace::python
