#include "bindings/python/greenlets.h"

#include <atomic>

#include "bindings/python/errors.h"
#include "bindings/python/instances.h"
#include "nodes/threads/interrupt.h"

namespace headrace::python {
namespace {

// Lets any thread end the waits of one call, as Ctrl-C does for a call on the main thread.
class Interruptible final {
 public:
  // Call it on a thread that has no interrupt check of its own.
  py::object run(const py::object& function) const {
    running = this;
    runtime::interrupt_check = raise_if_interrupted;
    PyObject* const result = PyObject_CallObject(function.ptr(), nullptr);
    runtime::interrupt_check = nullptr;
    if (result == nullptr) throw py::error_already_set();
    return py::reinterpret_steal<py::object>(result);
  }

  void interrupt() { is_interrupted_ = true; }

 private:
  static bool raise_if_interrupted() {
    if (!running->is_interrupted_) return false;
    const AnyThreadGil gil;
    if (PyErr_Occurred() == nullptr) PyErr_SetString(PyExc_InterruptedError, "nobody waits");
    return true;
  }

  static inline thread_local const Interruptible* running = nullptr;
  std::atomic<bool> is_interrupted_{false};
};

}  // namespace
}  // namespace headrace::python

template <>
class pybind11::detail::type_caster<headrace::python::Interruptible>
    : public headrace::python::CheckedCaster<headrace::python::Interruptible> {};

namespace headrace::python {

void bind_greenlets(py::module_& module) {
  py::class_<Interruptible>(module, "_Interruptible")
      .def(py::init<>())
      .def("run", &Interruptible::run)
      .def("interrupt", &Interruptible::interrupt);
  module.def("_on_callback_thread", on_worker);
}

void cooperate_with_gevent() {
  if (PyDict_GetItemString(PyImport_GetModuleDict(), "gevent._hub_local") != nullptr) {
    py::module_::import("headrace._greenlets");
  }
}

}  // namespace headrace::python
