#include "bindings/python/supervised_node.h"

#include <chrono>
#include <limits>
#include <string>
#include <utility>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "core/base/words.h"
#include "transport/address.h"

namespace headrace::python {

namespace {

// Carries the supervisor past the constructor of Node, which has no argument for it.
thread_local std::optional<runtime::Supervisor> next_supervisor;

py::object open_supervised(const py::object& node_class, const py::dict& keywords, int socket,
                           const std::string& key, const py::object& drain,
                           const py::list& cancellable, int stack_signal) {
  runtime::Supervisor supervisor{{to_millis(drain, "drain")}, socket, key, stack_signal};
  for (const auto& topic : cancellable) {
    supervisor.rules.cancellable.emplace(to_text(topic, "topic"));
  }
  next_supervisor = std::move(supervisor);
  PyObject* const node = PyObject_Call(node_class.ptr(), py::tuple().ptr(), keywords.ptr());
  next_supervisor.reset();
  if (node == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(node);
}

}  // namespace

std::optional<runtime::Supervisor> take_supervisor() { return std::exchange(next_supervisor, {}); }

void bind_supervised_node(py::module_& module) {
  module.def("_open_supervised", open_supervised);
  module.def("_to_seconds", [](py::handle duration, const std::string& what) {
    const auto span = to_millis(duration, what.c_str());
    return span == Millis::max() ? std::numeric_limits<double>::infinity()
                                 : std::chrono::duration<double>(span).count();
  });
  module.def("_parse_size",
             [](py::handle size) { return take(parse_size(to_text(size, "size"))); });
  module.def("_complete_address", [](py::handle address) {
    return from_text(transport::complete_address(to_text(address, "address")));
  });
}

}  // namespace headrace::python
