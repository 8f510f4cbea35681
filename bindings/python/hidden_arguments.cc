#include "bindings/python/hidden_arguments.h"

namespace headrace::python {

namespace py = pybind11;

namespace {

py::object or_throw(PyObject* made) {
  if (made == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(made);
}

// Raises the pending TypeError again, without the values that pybind11 has appended.
void cut_off_arguments(PyObject* keywords) {
  try {
    py::error_already_set refusal;
    const py::tuple parts = py::str(refusal.value()).attr("partition")("\nInvoked with: ");
    if (py::len(parts[1]) == 0) return refusal.restore();
    const py::object signature = parts[0];
    const py::object names = or_throw(keywords != nullptr ? PyDict_Keys(keywords) : PyList_New(0));
    PyErr_Format(PyExc_TypeError, "%S\nInvoked with the keywords: %S", signature.ptr(),
                 names.ptr());
  } catch (py::error_already_set& error) {
    error.restore();
  }
}

PyObject* construct_discreetly(PyObject* constructor, PyObject* arguments, PyObject* keywords) {
  PyObject* const result = PyObject_Call(constructor, arguments, keywords);
  if (result == nullptr && PyErr_ExceptionMatches(PyExc_TypeError) != 0) {
    cut_off_arguments(keywords);
  }
  return result;
}

}  // namespace

// The wrapper has the shape of a method of pybind11, so that apply_docstrings() documents it.
void hide_constructor_arguments(py::handle type) {
  static PyMethodDef definition{
      "__init__", reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(construct_discreetly)),
      METH_VARARGS | METH_KEYWORDS, nullptr};
  const py::object constructor = type.attr("__init__");
  const py::object wrapper = or_throw(PyCFunction_New(&definition, constructor.ptr()));
  type.attr("__init__") = or_throw(PyInstanceMethod_New(wrapper.ptr()));
}

}  // namespace headrace::python
