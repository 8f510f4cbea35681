#include "bindings/python/refusals.h"

#include "bindings/python/errors.h"

namespace headrace::python {

namespace {

// The one C function through which pybind11 dispatches every call. Its convention is METH_FASTCALL
// in newer versions of pybind11, and METH_VARARGS in older ones.
PyCFunction pybind11_dispatcher = nullptr;

using FastCall = PyObject* (*)(PyObject*, PyObject* const*, Py_ssize_t, PyObject*);

template <typename To, typename From>
To cast_function(From function) {
  return reinterpret_cast<To>(reinterpret_cast<void (*)()>(function));
}

py::module_ hints() { return py::module_::import("headrace._hints"); }

py::object split_keywords(std::string_view known) { return py::str(known).attr("split")(); }

// Returns `result`. After a refusal, it first replaces the pending error.
PyObject* explained(PyObject* result, PyObject* keywords) {
  if (result != nullptr || PyErr_ExceptionMatches(PyExc_TypeError) == 0) return result;
  try {
    py::error_already_set refusal;
    // An error with a traceback comes from Python code that the function has called.
    if (refusal.trace()) {
      refusal.restore();
    } else {
      raise(hints().attr("explain_refusal")(
          refusal.value(), keywords != nullptr ? py::handle(keywords) : py::none()));
    }
  } catch (py::error_already_set& error) {
    error.restore();
  }
  return nullptr;
}

PyObject* dispatch_fast(PyObject* record, PyObject* const* arguments, Py_ssize_t count,
                        PyObject* keywords) {
  const auto dispatch = cast_function<FastCall>(pybind11_dispatcher);
  return explained(dispatch(record, arguments, count, keywords), keywords);
}

PyObject* dispatch_tuple(PyObject* record, PyObject* arguments, PyObject* keywords) {
  const auto dispatch = cast_function<PyCFunctionWithKeywords>(pybind11_dispatcher);
  return explained(dispatch(record, arguments, keywords), keywords);
}

void intercept(PyObject* member) {
  if (PyInstanceMethod_Check(member)) member = PyInstanceMethod_Function(member);
  if (PyCFunction_Check(member) == 0) return;
  PyMethodDef& definition = *reinterpret_cast<PyCFunctionObject*>(member)->m_ml;
  if (definition.ml_meth != pybind11_dispatcher) return;
  definition.ml_meth = (definition.ml_flags & METH_FASTCALL) != 0
                           ? cast_function<PyCFunction>(dispatch_fast)
                           : cast_function<PyCFunction>(dispatch_tuple);
}

}  // namespace

std::string keyword_hint(std::string_view keyword, std::string_view known) {
  return py::str(hints().attr("hint")(keyword, split_keywords(known)));
}

void raise_unknown_keyword(const char* function, std::string_view keyword, std::string_view known) {
  raise(hints().attr("unknown_keyword")(function, keyword, split_keywords(known)));
}

void explain_refusals(const py::module_& module) {
  pybind11_dispatcher = PyCFunction_GetFunction(py::cpp_function([] {}).ptr());
  for (const auto& [name, value] : py::dict(module.attr("__dict__"))) {
    intercept(value.ptr());
    if (PyType_Check(value.ptr()) == 0) continue;
    for (const auto& member : py::dict(value.attr("__dict__"))) intercept(member.second.ptr());
  }
}

}  // namespace headrace::python
