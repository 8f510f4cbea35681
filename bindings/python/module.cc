// The extension module headrace._headrace: the C++ facade as Python objects. The package headrace
// dresses it.
#include <pybind11/pybind11.h>

#include "bindings/python/callbacks.h"
#include "bindings/python/client.h"
#include "bindings/python/convert.h"
#include "bindings/python/docstrings.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/event.h"
#include "bindings/python/greenlets.h"
#include "bindings/python/interpreter.h"
#include "bindings/python/jobs/job_inbox.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/node.h"
#include "bindings/python/open_node.h"
#include "bindings/python/events/payloads.h"
#include "bindings/python/events/snapshots.h"
#include "bindings/python/jobs/queues.h"
#include "bindings/python/refusals.h"
#include "bindings/python/replicas.h"
#include "bindings/python/settings.h"
#include "bindings/python/worker/standard_streams.h"
#include "bindings/python/worker/supervised_node.h"
#include "bindings/python/worker/worker_service.h"

namespace {

// Of a class without a constructor only Headrace makes objects: no __new__, no copy, no pickle.
void close_classes(const pybind11::module_& module) {
  namespace py = pybind11;
  for (const auto& [name, value] : py::dict(module.attr("__dict__"))) {
    if (PyType_Check(value.ptr()) == 0) continue;
    auto* const type = reinterpret_cast<PyTypeObject*>(value.ptr());
    if (type->tp_init == py::detail::pybind11_object_init) type->tp_new = nullptr;
  }
}

// Threads of the node find the GIL's state by the thread (PyGILState), and that is the main
// interpreter's: in another one the import would wait for itself for ever.
bool is_main_interpreter() { return PyInterpreterState_Get() == PyInterpreterState_Main(); }
constexpr const char* kMainInterpreterOnly =
    "headrace works in the main interpreter only, and this is a sub-interpreter; "
    "under mod_wsgi, set WSGIApplicationGroup %{GLOBAL}";

}  // namespace

// What Python calls to import the module; pybind11's goes by another name.
#define PyInit__headrace init_by_pybind11
PYBIND11_MODULE(_headrace, module) {
  using namespace headrace::python;
  // Python 3.13 and later call PyInit__headrace() in the main interpreter, whichever one imports.
  if (!is_main_interpreter()) throw py::import_error(kMainInterpreterOnly);
  module.attr("__version__") = HEADRACE_VERSION;
  py::options options;
  options.disable_function_signatures();  // they show C++ types; the stubs have better ones
  start_interpreter_rules();
  bind_errors(module);
  bind_convert(module);
  bind_event(module);
  bind_payloads(module);
  bind_snapshots(module);
  bind_running_job(module);
  bind_job_info(module);
  bind_job_inbox(module);
  bind_jobs(module);
  bind_queues(module);
  bind_replicas(module);
  bind_settings(module);
  bind_node(module);
  bind_client(module);
  bind_supervised_node(module);
  bind_worker_service(module);
  bind_standard_streams(module);
  bind_greenlets(module);
  close_classes(module);
  apply_docstrings(module);
  explain_refusals(module);
  py::module_::import("atexit").attr("register")(py::cpp_function(&OpenNode::close_all));
}
#undef PyInit__headrace

extern "C" PYBIND11_EXPORT PyObject* PyInit__headrace() {
  if (is_main_interpreter()) return init_by_pybind11();
  PyErr_SetString(PyExc_ImportError, kMainInterpreterOnly);
  return nullptr;
}
