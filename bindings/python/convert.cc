#include "bindings/python/convert.h"

#include <limits>
#include <vector>

#include "bindings/python/docstrings.h"
#include "bindings/python/errors.h"
#include "headrace/limits/messages.h"

namespace headrace::python {

namespace {

// Where in the argument we are; on the stack, written out only for an error.
struct Where {
  const Where* parent = nullptr;
  std::string_view name;
  std::size_t index = 0;  // of an element, if there is no name
  std::size_t depth = 0;
  bool keeps_order = parent != nullptr && parent->keeps_order;

  std::string text() const {
    const auto own = name.data() == nullptr ? std::to_string(index) : std::string(name);
    return parent == nullptr ? own : parent->text() + "." + own;
  }
};

[[noreturn]] void refuse(const Where& where, const std::string& why) {
  raise_invalid(where.text() + ": " + why);
}

std::string type_of(py::handle object) { return Py_TYPE(object.ptr())->tp_name; }

Value value_at(py::handle object, const Where& where);

std::string_view text_at(py::handle object, const Where& where) {
  Py_ssize_t size = 0;
  const char* text = PyUnicode_AsUTF8AndSize(object.ptr(), &size);
  if (text == nullptr) {
    PyErr_Clear();
    refuse(where, "the string is not valid Unicode (it contains lone surrogates)");
  }
  return {text, static_cast<std::size_t>(size)};
}

Value integer_at(py::handle object, const Where& where) {
  int overflow = 0;
  const long long number = PyLong_AsLongLongAndOverflow(object.ptr(), &overflow);
  if (overflow == 0) return Value(number);
  if (overflow > 0) {
    const auto large = PyLong_AsUnsignedLongLong(object.ptr());
    if (PyErr_Occurred() == nullptr) return Value(large);
    PyErr_Clear();
  }
  refuse(where, "the int does not fit in 64 bits (-2**63 to 2**64 - 1)");
}

Value array_at(py::handle object, const Where& where) {
  Value::Array values;
  const auto size = PySequence_Fast_GET_SIZE(object.ptr());
  values.reserve(static_cast<std::size_t>(size));
  for (Py_ssize_t i = 0; i < PySequence_Fast_GET_SIZE(object.ptr()); ++i) {
    const Where element{&where, {}, static_cast<std::size_t>(i), where.depth + 1};
    values.push_back(value_at(PySequence_Fast_GET_ITEM(object.ptr(), i), element));
  }
  return Value(std::move(values));
}

ParamSet map_at(py::handle object, const Where& where) {
  std::vector<Param> params;
  params.reserve(static_cast<std::size_t>(PyDict_GET_SIZE(object.ptr())));
  PyObject *key = nullptr, *value = nullptr;
  for (Py_ssize_t at = 0; PyDict_Next(object.ptr(), &at, &key, &value);) {
    if (!PyUnicode_Check(key)) {
      refuse(where,
             "keys must be str, found " + std::string(py::repr(key)) + " (" + type_of(key) + ")");
    }
    const auto name = text_at(key, where);
    params.push_back({std::string(name), value_at(value, {&where, name, 0, where.depth + 1})});
  }
  return where.keeps_order ? ParamSet::with_order(std::move(params)) : ParamSet(std::move(params));
}

// A module that the program has not imported cannot have made the object.
bool is_instance_of(py::handle object, const char* module, const char* type) {
  const py::handle imported = PyDict_GetItemString(PyImport_GetModuleDict(), module);
  return imported && py::isinstance(object, py::getattr(imported, type, py::tuple()));
}

// Whether a bool, an int or a float holds this scalar of numpy exactly.
bool is_numpy_number(py::handle object) {
  if (!is_instance_of(object, "numpy", "generic")) return false;
  const auto dtype = object.attr("dtype");
  return std::string_view("biuf").find(dtype.attr("kind").cast<char>()) != std::string_view::npos &&
         dtype.attr("itemsize").cast<std::size_t>() <= sizeof(double);
}

Value value_at(py::handle object, const Where& where) {
  if (where.depth > limits::kValueDepth) {
    refuse(where, "nested deeper than " + std::to_string(limits::kValueDepth));
  }
  auto* const raw = object.ptr();
  if (raw == Py_None) return {};
  if (PyBool_Check(raw)) return Value(raw == Py_True);
  if (PyLong_Check(raw)) return integer_at(object, where);
  if (PyFloat_Check(raw)) return Value(PyFloat_AS_DOUBLE(raw));
  if (PyUnicode_Check(raw)) return Value(text_at(object, where));
  if (PyDict_Check(raw)) return Value(map_at(object, where));
  if (PyList_Check(raw) || PyTuple_Check(raw)) return array_at(object, where);
  if (PyBytes_Check(raw) || PyByteArray_Check(raw) || PyMemoryView_Check(raw)) {
    return Value(Blob{Bytes(Buffer(object).view())});
  }
  if (is_datetime(object)) return Value(to_time(object, where.text()));
  if (py::isinstance<Ext>(object)) return Value(object.cast<const Ext&>());
  if (is_numpy_number(object)) return value_at(object.attr("item")(), where);
  refuse(where, "unsupported type " + type_of(object) +
                    "; use None, bool, int, float, str, bytes, list, dict, an aware datetime or "
                    "headrace.Ext");
}

// In the format of a buffer, the names of fields stand between colons.
bool format_has_objects(std::string_view format) {
  bool in_name = false;
  for (const char code : format) {
    if (code == ':') in_name = !in_name;
    if (code == 'O' && !in_name) return true;
  }
  return false;
}

[[noreturn]] void refuse_objects() {
  raise_invalid(
      "cannot send an array of dtype object, because its buffer holds addresses of Python "
      "objects; use a numeric or fixed-width dtype, or pass a list in params");
}

std::string ext_repr(const Ext& ext) {
  return "headrace.Ext(" + std::to_string(ext.type) + ", " +
         std::string(py::repr(from_bytes(ext.data))) + ")";
}

}  // namespace

Value to_value(py::handle object, std::string_view what) {
  return value_at(object, {nullptr, what, 0, 0});
}

Value to_ordered_value(py::handle object, std::string_view what) {
  return value_at(object, {nullptr, what, 0, 0, true});
}

ParamSet to_params(py::handle object) {
  if (object.is_none()) return {};
  const Where root{nullptr, "params", 0, 0};
  if (!is_mapping(object)) refuse(root, "expected a dict with str keys, found " + type_of(object));
  return map_at(py::dict(py::reinterpret_borrow<py::object>(object)), root);
}

py::object from_value(const Value& value) {
  struct Visitor {
    py::object operator()(std::monostate) const { return py::none(); }
    py::object operator()(bool is) const { return py::bool_(is); }
    py::object operator()(std::int64_t number) const { return py::int_(number); }
    py::object operator()(std::uint64_t number) const { return py::int_(number); }
    py::object operator()(double number) const { return py::float_(number); }
    py::object operator()(const std::string& text) const { return from_text(text); }
    py::object operator()(const Blob& blob) const { return from_bytes(blob.data); }
    py::object operator()(const Value::Array& values) const {
      py::list list(values.size());
      for (std::size_t i = 0; i < values.size(); ++i) list[i] = from_value(values[i]);
      return list;
    }
    py::object operator()(const ParamSet& map) const { return from_params(map); }
    py::object operator()(WallTime time) const { return from_time(time); }
    py::object operator()(const Ext& ext) const { return py::cast(ext); }
  };
  return value.visit(Visitor{});
}

py::dict from_params(const ParamSet& params) {
  py::dict dict;
  for (std::size_t i = 0, size = params.size(); i < size; ++i) {
    const Param& param = params.in_given_order(i);
    dict[from_text(param.name)] = from_value(param.value);
  }
  return dict;
}

std::string_view to_text(py::handle object, std::string_view what) {
  const Where where{nullptr, what, 0, 0};
  if (!PyUnicode_Check(object.ptr())) refuse(where, "expected str, found " + type_of(object));
  return text_at(object, where);
}

py::str from_text(std::string_view text) {
  auto* made = PyUnicode_DecodeUTF8(text.data(), static_cast<Py_ssize_t>(text.size()), "replace");
  if (made == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::str>(made);
}

py::bytes from_bytes(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

std::map<std::string, std::string> to_texts(py::handle object, const char* what) {
  std::map<std::string, std::string> made;
  if (object.is_none()) return made;
  if (!PyDict_Check(object.ptr())) raise_invalid(std::string(what) + ": expected a dict of str");
  for (const auto& [key, value] : py::reinterpret_borrow<py::dict>(object)) {
    made.emplace(to_text(key, what), to_text(value, what));
  }
  return made;
}

py::dict from_texts(const std::map<std::string, std::string>& texts) {
  py::dict dict;
  for (const auto& [key, value] : texts) dict[from_text(key)] = from_text(value);
  return dict;
}

std::string text_or_empty(py::handle object, const char* what) {
  return object.is_none() ? std::string() : std::string(to_text(object, what));
}

PyObject* to_function(py::handle object, const char* what, const char* arguments) {
  if (PyCallable_Check(object.ptr()) == 0) {
    raise_invalid(std::string(what) + ": expected a function, found " +
                  Py_TYPE(object.ptr())->tp_name);
  }
  py::module_::import("headrace._handler_checks").attr("check")(object, what, arguments);
  return object.ptr();
}

py::object replace_redefined(py::handle node, const char* end, py::handle topic,
                             py::handle function) {
  return py::module_::import("headrace._redefinitions").attr("replace")(node, end, topic, function);
}

bool is_mapping(py::handle object) {
  return PyDict_Check(object.ptr()) ||
         py::isinstance(object, py::module_::import("collections.abc").attr("Mapping"));
}

int to_int(py::handle object, const char* what, int least, int most) {
  if (!PyLong_Check(object.ptr())) {
    raise_invalid(std::string(what) + ": expected int, found " + Py_TYPE(object.ptr())->tp_name);
  }
  int overflow = 0;
  const long number = PyLong_AsLongAndOverflow(object.ptr(), &overflow);
  if (overflow == 0 && number >= least && number <= most) return static_cast<int>(number);
  raise_invalid(std::string(what) + " " + std::string(py::str(object)) + ": give " +
                std::to_string(least) + " to " + std::to_string(most));
}

Buffer::Buffer(py::handle object) {
  auto* const raw = object.ptr();
  if (PyBytes_Check(raw)) {
    view_ = {PyBytes_AS_STRING(raw), static_cast<std::size_t>(PyBytes_GET_SIZE(raw))};
    return;
  }
  if (PyType_HasFeature(Py_TYPE(raw), Py_TPFLAGS_HEAPTYPE) && is_instance_of(object, "numpy.ma", "MaskedArray"))
    raise_invalid("payload: a masked array would lose its mask; pass array.filled(value), or send the mask too");
  if (PyObject_GetBuffer(raw, &buffer_, PyBUF_ND | PyBUF_FORMAT) == 0) {
    if (buffer_.format != nullptr && format_has_objects(buffer_.format)) {
      PyBuffer_Release(&buffer_);
      refuse_objects();
    }
  } else {
    // numpy has no format for some dtypes, such as datetime64.
    PyErr_Clear();
    const auto dtype = py::getattr(object, "dtype", py::none());
    if (py::getattr(dtype, "hasobject", py::none()).ptr() == Py_True) refuse_objects();
    if (PyObject_GetBuffer(raw, &buffer_, PyBUF_SIMPLE) != 0) {
      PyErr_Clear();
      copy(object);
    }
  }
  view_ = {static_cast<const char*>(buffer_.buf), static_cast<std::size_t>(buffer_.len)};
}

// For an array with gaps, or in another order. The copy has the elements in row-major order.
void Buffer::copy(py::handle object) {
  if (PyMemoryView_Check(object.ptr()) && format_has_objects(object.attr("format").cast<std::string>()))
    refuse_objects();
  if (!PyMemoryView_Check(object.ptr()) && !is_instance_of(object, "numpy", "ndarray"))
    raise_invalid("payload: expected bytes, an array or another contiguous buffer, found " + type_of(object));
  if (PyObject_GetBuffer(object.attr("tobytes")().ptr(), &buffer_, PyBUF_SIMPLE) != 0) throw py::error_already_set();
}

Buffer::~Buffer() {
  if (buffer_.obj != nullptr) PyBuffer_Release(&buffer_);
}

void bind_convert(py::module_& module) {
  start_time();
  py::class_<Ext>(module, "Ext", class_docstring("Ext"))
      .def(py::init([](int type, const py::object& data) {
             if (type == -1)
               raise_invalid("type -1 is reserved for timestamps; pass a datetime instead");
             if (type < -128 || type > 127) {
               raise_invalid("type " + std::to_string(type) + ": give -128 to 127");
             }
             return Ext{static_cast<std::int8_t>(type), Bytes(Buffer(data).view())};
           }),
           py::arg("type"), py::arg("data"))
      .def_property_readonly("type", [](const Ext& ext) { return static_cast<int>(ext.type); })
      .def_property_readonly("data", [](const Ext& ext) { return from_bytes(ext.data); })
      .def("__eq__",
           [](const Ext& ext, const py::object& other) {
             return py::isinstance<Ext>(other) && ext == other.cast<const Ext&>();
           })
      .def("__hash__",
           [](const Ext& ext) {
             return py::hash(py::make_tuple(static_cast<int>(ext.type), from_bytes(ext.data)));
           })
      .def("__repr__", ext_repr);
}

}  // namespace headrace::python
