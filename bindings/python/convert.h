// Python objects to the Value model and back. With the GIL. Failures raise headrace.Invalid, naming
// the path (`params.size.x`).
//
//   None, bool, int within 64 bit, float, str, bytes (bytearray, memoryview), list (tuple), dict
//   with str keys, aware datetime, headrace.Ext, and the bools and numbers of numpy
#pragma once

#include <pybind11/pybind11.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "bindings/python/instances.h"
#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "headrace/params.h"
#include "headrace/time.h"
#include "headrace/value.h"

template <>
class pybind11::detail::type_caster<headrace::Ext>
    : public headrace::python::CheckedCaster<headrace::Ext> {};

namespace headrace::python {

namespace py = pybind11;

void bind_convert(py::module_& module);  // the class Ext

// `what` begins the path: "params", "result".
Value to_value(py::handle object, std::string_view what);
Value to_ordered_value(py::handle object, std::string_view what);  // Dicts keep their order.
ParamSet to_params(py::handle object);  // None: empty
py::object from_value(const Value& value);
py::dict from_params(const ParamSet& params);

// A str as UTF-8, valid as long as the str. `what` names the argument.
std::string_view to_text(py::handle object, std::string_view what);
std::string text_or_empty(py::handle object, const char* what);  // None: empty
py::str from_text(std::string_view text);
py::bytes from_bytes(std::string_view bytes);
// A dict of str; None: empty.
std::map<std::string, std::string> to_texts(py::handle object, const char* what);
py::dict from_texts(const std::map<std::string, std::string>& texts);

// What can be called with `arguments`, and is no coroutine. Borrowed.
PyObject* to_function(py::handle object, const char* what, const char* arguments = "event");
// In a notebook, ends the earlier definitions of `function` by calling the method `end` of their
// handles. Pass the new handle to the returned function. See headrace/_redefinitions.py.
py::object replace_redefined(py::handle node, const char* end, py::handle topic,
                             py::handle function);
bool is_mapping(py::handle object);

int to_int(py::handle object, const char* what, int least, int most);

// datetime.h is behind time.cc.
void start_time();
bool is_datetime(py::handle object);
bool is_timedelta(py::handle object);
WallTime to_time(py::handle object, const std::string& what);  // naive: Invalid
py::object from_time(WallTime time);                           // aware, UTC
// Seconds, a timedelta, or a str for parse_duration(); rounded up to a millisecond.
Millis to_millis(py::handle object, const char* what);
std::optional<Millis> to_millis_or_none(py::handle object, const char* what);
// For a call that begins now. None means `usual` from the last progress.
Deadline to_deadline(py::handle timeout, Millis usual = timers::kCallTimeout);

// The bytes of any buffer, for as long as this lives. Only a buffer that is not contiguous is copied.
class Buffer {
 public:
  explicit Buffer(py::handle object);
  ~Buffer();
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;
  std::string_view view() const { return view_; }

 private:
  void copy(py::handle object);

  std::string_view view_;
  Py_buffer buffer_{};  // .obj is null if there is nothing to release
};

}  // namespace headrace::python
