// The native side of headrace.aio's events: the classes _Wakeups, _Reader and _WaitingPublish.
//
// None of their methods blocks. The node's threads wake the event loop through a descriptor, so
// they need neither the GIL nor a loop that still runs.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/open_node.h"
#include "nodes/events/waiting_publish.h"

namespace headrace::python {

namespace py = pybind11;

void bind_event_reader(py::module_& module);
py::object to_reader(std::shared_ptr<EventQueue> buffer);
py::object to_waiting_publish(std::shared_ptr<OpenNode> node,
                              std::shared_ptr<runtime::WaitingPublish> waiting);

}  // namespace headrace::python
