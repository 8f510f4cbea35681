#include "bindings/python/docstrings.h"

#include <structmember.h>

#include <cstdlib>
#include <cstring>
#include <new>
#include <string>

#include "bindings/python/docstring_table.h"

namespace headrace::python {

namespace py = pybind11;

namespace {

// Returns a docstring, allocated with malloc(), in the form from which CPython derives
// __text_signature__. `self_marker` precedes the first parameter.
const char* new_method_docstring(const Docstring& entry, const char* self_marker) {
  const auto text =
      std::string(entry.member) + "(" + self_marker + entry.parameters + ")\n--\n\n" + entry.text;
  const char* const copy = strdup(text.c_str());
  if (copy == nullptr) throw std::bad_alloc();
  return copy;
}

// A method of pybind11 is a built-in function inside an instancemethod. The function is bound to
// pybind11's own record, so with "$self", inspect would drop one parameter too many.
void document_pybind11_method(PyObject* function, const Docstring& entry) {
  if (PyCFunction_Check(function) == 0) return;
  // pybind11 owns ml_doc, and passes it to free() when the function is destroyed.
  const char*& doc = reinterpret_cast<PyCFunctionObject*>(function)->m_ml->ml_doc;
  const char* const replacement = new_method_docstring(entry, "");
  std::free(const_cast<char*>(doc));
  doc = replacement;
}

void document_member(py::handle member, const Docstring& entry) {
  PyObject* const object = member.ptr();
  if (PyInstanceMethod_Check(object)) {
    document_pybind11_method(PyInstanceMethod_Function(object), entry);
  } else if (PyObject_TypeCheck(object, &PyProperty_Type)) {
    member.attr("__doc__") = entry.text;
  } else if (Py_IS_TYPE(object, &PyMethodDescr_Type)) {
    // This and the next two kinds are written by hand, in publish.cc and event.cc. Their
    // definitions last as long as the process, and CPython never frees their docstrings.
    reinterpret_cast<PyMethodDescrObject*>(object)->d_method->ml_doc =
        new_method_docstring(entry, "$");
  } else if (Py_IS_TYPE(object, &PyGetSetDescr_Type)) {
    reinterpret_cast<PyGetSetDescrObject*>(object)->d_getset->doc = entry.text;
  } else if (Py_IS_TYPE(object, &PyMemberDescr_Type)) {
    reinterpret_cast<PyMemberDescrObject*>(object)->d_member->doc = entry.text;
  }
}

}  // namespace

const char* class_docstring(std::string_view type) noexcept {
  for (const auto& entry : docstring_table()) {
    if (entry.type == type && *entry.member == '\0') return entry.text;
  }
  return nullptr;
}

void apply_docstrings(const py::module_& module) {
  for (const auto& entry : docstring_table()) {
    const py::object type = module.attr(entry.type);
    if (*entry.member != '\0') {
      // A member may be missing: RunningJob.__buffer__ exists only from Python 3.12 on.
      document_member(py::getattr(type, entry.member, py::none()), entry);
    } else if (type.attr("__doc__").is_none()) {
      type.attr("__doc__") = entry.text;
    }
  }
}

}  // namespace headrace::python
