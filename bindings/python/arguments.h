// The arguments of a C function that Python calls often: pybind11 takes longer over those of one
// call than Headrace over an event.
#pragma once

#include <pybind11/pybind11.h>

#include <array>
#include <cstddef>
#include <exception>
#include <new>
#include <string>

#include "bindings/python/refusals.h"

namespace headrace::python {

namespace py = pybind11;

// What a METH_FASTCALL | METH_KEYWORDS function takes, by position or by name; the first must be
// given. Made once, with the GIL, and never destroyed.
template <std::size_t kCount>
class Signature final {
 public:
  using Arguments = std::array<PyObject*, kCount>;  // borrowed; null: not given

  Signature(const char* function, const std::array<const char*, kCount>& names)
      : function_(function) {
    for (std::size_t i = 0; i < kCount; ++i) {
      names_[i] = PyUnicode_InternFromString(names[i]);
      if (names_[i] == nullptr) throw py::error_already_set();
    }
  }

  // `count` by position, and behind them one for each of the names in `keywords`. Raises TypeError.
  Arguments read(PyObject* const* given, Py_ssize_t count, PyObject* keywords) const {
    Arguments arguments{};
    if (count > static_cast<Py_ssize_t>(kCount)) refuse("takes at most %zu arguments", kCount);
    for (Py_ssize_t i = 0; i < count; ++i) arguments[static_cast<std::size_t>(i)] = given[i];
    const auto named = keywords == nullptr ? 0 : PyTuple_GET_SIZE(keywords);
    for (Py_ssize_t i = 0; i < named; ++i) {
      PyObject* const name = PyTuple_GET_ITEM(keywords, i);
      const auto at = find(name);
      if (at == kCount) refuse_keyword(name);
      if (arguments[at] != nullptr) refuse("got multiple values for argument %R", name);
      arguments[at] = given[count + i];
    }
    if (arguments[0] == nullptr) refuse("missing required argument %R", names_[0]);
    return arguments;
  }

 private:
  std::size_t find(PyObject* name) const {
    // Names in a program's text are interned, as these are.
    for (std::size_t i = 0; i < kCount; ++i) {
      if (names_[i] == name) return i;
    }
    std::size_t at = 0;
    while (at < kCount && PyUnicode_Compare(names_[at], name) != 0) ++at;
    return at;
  }

  [[noreturn]] void refuse_keyword(PyObject* name) const {
    std::string known;
    for (PyObject* each : names_) known.append(py::str(each)).append(" ");
    raise_unknown_keyword(function_, std::string(py::str(name)), known);
  }

  template <typename What>
  [[noreturn]] void refuse(const char* why, What what) const {
    const auto text = py::reinterpret_steal<py::object>(PyUnicode_FromFormat(why, what));
    if (text) PyErr_Format(PyExc_TypeError, "%s() %U", function_, text.ptr());
    throw py::error_already_set();
  }

  const char* function_;
  std::array<PyObject*, kCount> names_{};
};

// What `make` returns, as a C function must: null for what it throws, which is then the current
// Python error.
template <typename Make>
PyObject* returned(const Make& make) {
  try {
    return make().release().ptr();
  } catch (py::error_already_set& error) {
    error.restore();
  } catch (const std::bad_alloc&) {
    PyErr_NoMemory();
  } catch (const std::exception& error) {
    PyErr_SetString(PyExc_RuntimeError, error.what());
  }
  return nullptr;
}

}  // namespace headrace::python
