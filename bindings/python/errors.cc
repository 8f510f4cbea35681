#include "bindings/python/errors.h"

#include <algorithm>
#include <array>

#include "bindings/python/convert.h"
#include "nodes/control/job_failure.h"

namespace headrace::python {

namespace {

constexpr std::size_t kCodes = static_cast<std::size_t>(Code::kRequestFailed) + 1;
// By code; at 0 the base. Borrowed from the module, which is never unloaded.
std::array<PyObject*, kCodes> classes{};

PyObject* also(Code code) {  // the built-in exception that it is as well
  switch (code) {
    case Code::kInvalid: return PyExc_ValueError;
    case Code::kTimeout: return PyExc_TimeoutError;
    case Code::kNotFound: return PyExc_LookupError;
    default: return nullptr;
  }
}

py::object new_class(py::module_& module, const char* name, const py::tuple& bases, int code) {
  py::dict members;
  members["code"] = code;
  const std::string path = std::string("headrace.") + name;
  auto made = py::reinterpret_steal<py::object>(
      PyErr_NewException(path.c_str(), bases.ptr(), members.ptr()));
  if (!made) throw py::error_already_set();
  module.attr(name) = made;
  return made;
}

// The first id that the sentence names: 32 hex digits on their own.
std::string id_in(const std::string& message) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  for (auto begin = message.begin(); begin != message.end();) {
    begin = std::find_if(begin, message.end(), is_hex);
    const auto end = std::find_if_not(begin, message.end(), is_hex);
    if (end - begin == 32) return {begin, end};
    begin = end;
  }
  return {};
}

}  // namespace

void bind_errors(py::module_& module) {
  const auto base = new_class(module, "Error", py::make_tuple(py::handle(PyExc_Exception)), 0);
  classes[0] = base.ptr();
  for (std::size_t number = 1; number < kCodes; ++number) {
    const auto code = static_cast<Code>(number);
    auto* builtin = also(code);
    py::tuple bases = py::make_tuple(base);
    if (builtin != nullptr) bases = py::make_tuple(base, py::handle(builtin));
    const std::string name(code_name(code));
    auto made = new_class(module, name.c_str(), bases, static_cast<int>(number));
    if (code == Code::kOutcomeUnknown) made.attr("id") = py::none();
    if (code == Code::kJobFailed) {
      for (const auto* field : {"id", "state", "attempts", "traceback"}) {
        made.attr(field) = py::none();
      }
    }
    classes[number] = made.ptr();
  }
}

py::object to_exception(const Error& error) {
  const auto number = static_cast<std::size_t>(error.code);
  const auto known = number < kCodes ? number : 0;
  auto exception = py::reinterpret_borrow<py::object>(classes[known])(
      py::reinterpret_steal<py::object>(PyUnicode_DecodeUTF8(
          error.message.data(), static_cast<Py_ssize_t>(error.message.size()), "replace")));
  if (error.reason != Error::Reason{}) exception.attr("_reason") = static_cast<int>(error.reason);
  if (known == 0) exception.attr("code") = number;
  if (error.code == Code::kOutcomeUnknown) {
    if (const auto id = id_in(error.message); !id.empty()) exception.attr("id") = id;
  }
  return exception;
}

py::object to_exception(const JobInfo& job) {
  auto exception = to_exception(failure_of(job));
  exception.attr("id") = job.id.hex();
  exception.attr("state") = to_string(job.state);
  exception.attr("attempts") = job.attempt;
  const auto traceback = from_text(job.traceback);
  exception.attr("traceback") = traceback;
  // Python 3.11 and later show it below the exception, if nobody catches that.
  if (!job.traceback.empty()) {
    py::list notes;
    notes.append(traceback);
    exception.attr("__notes__") = notes;
  }
  return exception;
}

void raise(const Error& error) { raise(to_exception(error)); }

void raise(const py::object& exception) {
  PyErr_SetObject(reinterpret_cast<PyObject*>(Py_TYPE(exception.ptr())), exception.ptr());
  throw py::error_already_set();
}

void raise_invalid(const std::string& message) { raise({Code::kInvalid, message}); }

void raise_forked() {
  raise({Code::kClosed,
         "this object belongs to the parent process; open a new node in a forked child, or use a "
         "client, which reconnects after a fork: a daemon or a worker owns the store, and web "
         "processes use headrace.connect() or headrace.App"});
}

}  // namespace headrace::python
