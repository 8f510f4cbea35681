#include "bindings/python/exits.h"

#include "bindings/python/interpreter.h"

namespace headrace::python {
namespace {

namespace py = pybind11;

bool is_ending = false;

// Python runs a pending call on its main thread, and raises the call's exception there.
int raise_requested_exit(void* /*unused*/) {
  try {
    py::module_::import("headrace._exits.callbacks").attr("raise_request")();
    return 0;
  } catch (py::error_already_set& error) {
    error.restore();
    return -1;
  }
}

}  // namespace

void call_at_exit_of_child(const char* name, void (*function)()) {
  if (exiting() ||
      PyDict_GetItemString(PyImport_GetModuleDict(), "multiprocessing.util") == nullptr)
    return;
  py::module_::import("headrace._exits.children")
      .attr("call_at_exit_of_child")(name, py::cpp_function(function));
}

void ignore_exit_requests() { is_ending = true; }

bool request_exit(const py::object& exception) {
  if (is_ending) return true;
  const bool succeeds =
      py::module_::import("headrace._exits.callbacks").attr("request")(exception).cast<bool>();
  Py_AddPendingCall(raise_requested_exit, nullptr);
  return succeeds;
}

}  // namespace headrace::python
