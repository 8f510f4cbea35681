#include "bindings/python/events/event.h"

#include <structmember.h>

#include <array>
#include <cstddef>
#include <memory>
#include <utility>

#include "bindings/python/arguments.h"
#include "bindings/python/convert.h"
#include "bindings/python/docstrings.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/payloads.h"
#include "bindings/python/refusals.h"
#include "nodes/shared_memory/pool_file.h"

namespace headrace::python {

namespace {

struct EventObject {
  PyObject ob_base;
  PyObject* topic;
  PyObject* params;  // null: empty, and nobody has asked
  PyObject* headers;  // likewise
  PyObject* payload;  // null: nobody has asked, and `uncopied` has it
  PayloadView* uncopied;
  NodeId node;
  EventId id;
  WallTime time;
  std::uint64_t seq;
  unsigned attempt;
  bool durable;
  bool is_private;  // No other reader sees the memory of `uncopied`.
  std::shared_ptr<Replier>* replier;  // null: the event is no request
};

struct PublishedObject {
  PyObject ob_base;
  Published value;
};

PyTypeObject* event_type = nullptr;
PyTypeObject* published_type = nullptr;

EventObject& as_event(PyObject* self) { return *reinterpret_cast<EventObject*>(self); }
Published& as_published(PyObject* self) { return reinterpret_cast<PublishedObject*>(self)->value; }

void free_object(PyObject* self) {
  PyTypeObject* type = Py_TYPE(self);
  type->tp_free(self);
  Py_DECREF(type);
}

void free_event(PyObject* self) {
  auto& event = as_event(self);
  Py_XDECREF(event.topic);
  Py_XDECREF(event.params);
  Py_XDECREF(event.payload);
  Py_XDECREF(event.headers);
  delete event.replier;
  delete event.uncopied;
  free_object(self);
}

PyObject* hex(const auto& id) {
  const auto text = id.hex();
  return PyUnicode_DecodeASCII(text.data(), static_cast<Py_ssize_t>(text.size()), nullptr);
}

PyObject* dict_or_new(PyObject*& dict) {
  if (dict == nullptr) dict = PyDict_New();
  Py_XINCREF(dict);
  return dict;
}
PyObject* event_params(PyObject* self, void*) { return dict_or_new(as_event(self).params); }
PyObject* event_headers(PyObject* self, void*) { return dict_or_new(as_event(self).headers); }
// The first use of a large payload copies it, and lets go of the original.
PyObject* event_payload(PyObject* self, void*) {
  auto& event = as_event(self);
  if (event.payload == nullptr) {
    const auto bytes = event.uncopied->bytes();
    event.payload = PyBytes_FromStringAndSize(bytes.data(), static_cast<Py_ssize_t>(bytes.size()));
    if (event.payload == nullptr) return nullptr;
    delete std::exchange(event.uncopied, nullptr);
  }
  Py_INCREF(event.payload);
  return event.payload;
}
// Libraries such as PyTorch write to read-only buffers, so no view may share memory with another reader.
PyObject* event_view(PyObject* self, void*) {
  auto& event = as_event(self);
  return returned([&]() -> py::object {
    if (event.payload == nullptr && !event.is_private) {
      auto mapped = runtime::PoolFile::private_view(*event.uncopied);
      event.is_private = mapped.has_value();
      if (mapped) *event.uncopied = std::move(*mapped);
    }
    if (event.payload == nullptr && event.is_private) return to_memoryview(*event.uncopied);
    const py::bytes payload = py::handle(self).attr("payload");
    // Python has one object for each single byte.
    if (py::len(payload) == 1) return to_memoryview(PayloadView::copy_of(std::string_view(payload)));
    return py::memoryview(payload);
  });
}
PyObject* event_node(PyObject* self, void*) { return hex(as_event(self).node); }
PyObject* event_id(PyObject* self, void*) { return hex(as_event(self).id); }
PyObject* event_time(PyObject* self, void*) {
  try {
    return from_time(as_event(self).time).release().ptr();
  } catch (py::error_already_set& error) {
    error.restore();
    return nullptr;
  }
}
PyObject* event_seq(PyObject* self, void*) {
  return PyLong_FromUnsignedLongLong(as_event(self).seq);
}
PyObject* event_is_request(PyObject* self, void*) {
  return PyBool_FromLong(as_event(self).replier != nullptr);
}
const std::shared_ptr<Replier>& replier_of(PyObject* self) {
  if (as_event(self).replier == nullptr) {
    raise_invalid("cannot reply: the event is not a request; check event.is_request first, and pass "
                  "requests=True to subscribe() if you iterate over the events");
  }
  return *as_event(self).replier;
}
PyObject* event_reply(PyObject* self, PyObject* arguments, PyObject* named) {
  static const char* const names[] = {"params", "payload", nullptr};
  PyObject *params = Py_None, *payload = nullptr;
  try {
    if (named != nullptr) {
      for (const auto& item : py::reinterpret_borrow<py::dict>(named)) {
        const std::string name = py::str(item.first);
        if (name != "params" && name != "payload")
          raise_unknown_keyword("reply", name, "params payload");
      }
    }
    if (PyArg_ParseTupleAndKeywords(arguments, named, "|OO:reply", const_cast<char**>(names),
                                    &params, &payload) == 0) {
      return nullptr;
    }
    const auto replier = replier_of(self);
    const auto set = to_params(params);
    const py::object body =
        payload == nullptr ? py::bytes() : py::reinterpret_borrow<py::object>(payload);
    const Buffer bytes(body);
    waiting([&] { return replier->reply(set, bytes.view()); });
    Py_RETURN_NONE;
  } catch (py::error_already_set& error) {
    error.restore();
    return nullptr;
  }
}
PyObject* event_reply_later(PyObject* self, PyObject*) {
  return returned([&]() -> py::object {
    replier_of(self)->keep();
    return py::none();
  });
}
PyObject* event_json(PyObject* self, PyObject*) {
  return returned([&]() -> py::object {
    return py::module_::import("json").attr("loads")(py::handle(self).attr("payload"));
  });
}
PyObject* event_repr(PyObject* self) {
  return PyUnicode_FromFormat("<headrace.Event %R #%llu>", as_event(self).topic,
                              static_cast<unsigned long long>(as_event(self).seq));
}

PyObject* published_id(PyObject* self, void*) { return hex(as_published(self).id); }
PyObject* published_repr(PyObject* self) {
  const auto& value = as_published(self);
  return PyUnicode_FromFormat("<headrace.Published %s: destinations %u, dropped %u>",
                              value.id.hex().c_str(), value.destinations, value.dropped);
}

std::array<PyMemberDef, 4> event_members{{
    {"attempt", T_UINT, offsetof(EventObject, attempt), READONLY, nullptr},
    {"durable", T_BOOL, offsetof(EventObject, durable), READONLY, nullptr},
    {"topic", T_OBJECT_EX, offsetof(EventObject, topic), READONLY, nullptr},
    {},
}};
std::array<PyGetSetDef, 10> event_getters{{
    {"payload", event_payload, nullptr, nullptr, nullptr},
    {"view", event_view, nullptr, nullptr, nullptr},
    {"params", event_params, nullptr, nullptr, nullptr},
    {"headers", event_headers, nullptr, nullptr, nullptr},
    {"node", event_node, nullptr, nullptr, nullptr},
    {"id", event_id, nullptr, nullptr, nullptr},
    {"time", event_time, nullptr, nullptr, nullptr},
    {"seq", event_seq, nullptr, nullptr, nullptr},
    {"is_request", event_is_request, nullptr, nullptr, nullptr},
    {},
}};
std::array<PyMethodDef, 4> event_methods{{
    {"reply", reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(event_reply)),
     METH_VARARGS | METH_KEYWORDS, nullptr},
    {"reply_later", event_reply_later, METH_NOARGS, nullptr},
    {"json", event_json, METH_NOARGS, nullptr},
    {},
}};
std::array<PyType_Slot, 7> event_slots{{
    {Py_tp_dealloc, reinterpret_cast<void*>(free_event)},
    {Py_tp_members, event_members.data()},
    {Py_tp_getset, event_getters.data()},
    {Py_tp_methods, event_methods.data()},
    {Py_tp_repr, reinterpret_cast<void*>(event_repr)},
    {Py_tp_doc, const_cast<char*>(class_docstring("Event"))},
    {},
}};

std::array<PyMemberDef, 3> published_members{{
    {"destinations", T_UINT, offsetof(PublishedObject, value.destinations), READONLY, nullptr},
    {"dropped", T_UINT, offsetof(PublishedObject, value.dropped), READONLY, nullptr},
    {},
}};
std::array<PyGetSetDef, 2> published_getters{{
    {"id", published_id, nullptr, nullptr, nullptr},
    {},
}};
std::array<PyType_Slot, 6> published_slots{{
    {Py_tp_dealloc, reinterpret_cast<void*>(free_object)},
    {Py_tp_members, published_members.data()},
    {Py_tp_getset, published_getters.data()},
    {Py_tp_repr, reinterpret_cast<void*>(published_repr)},
    {Py_tp_doc, const_cast<char*>(class_docstring("Published"))},
    {},
}};

PyTypeObject* make_type(py::module_& module, const char* name, std::size_t size,
                        PyType_Slot* slots) {
  const std::string path = std::string("headrace._headrace.") + name;
  PyType_Spec spec{
      path.c_str(), static_cast<int>(size), 0,
      Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION | Py_TPFLAGS_IMMUTABLETYPE, slots};
  auto type = py::reinterpret_steal<py::object>(PyType_FromSpec(&spec));
  if (!type) throw py::error_already_set();
  module.attr(name) = type;
  return reinterpret_cast<PyTypeObject*>(type.release().ptr());
}

PyObject* allocate(PyTypeObject* type) {
  auto* object = type->tp_alloc(type, 0);
  if (object == nullptr) throw py::error_already_set();
  return object;
}

}  // namespace

void bind_event(py::module_& module) {
  event_type = make_type(module, "Event", sizeof(EventObject), event_slots.data());
  published_type = make_type(module, "Published", sizeof(PublishedObject), published_slots.data());
}

// `view`: the payload, if the event can keep it without a copy.
static py::object make_event(const Event& event, const PayloadView* view) {
  auto made = py::reinterpret_steal<py::object>(allocate(event_type));
  auto& object = as_event(made.ptr());
  object.topic = from_text(event.topic).release().ptr();
  if (view != nullptr) {
    object.uncopied = new PayloadView(*view);
  } else {
    object.payload = from_bytes(event.payload).release().ptr();
  }
  if (!event.params.empty()) object.params = from_params(event.params).release().ptr();
  if (!event.headers.empty()) object.headers = from_texts(event.headers).release().ptr();
  object.node = event.node;
  object.id = event.id;
  object.time = event.time;
  object.seq = event.seq;
  object.attempt = event.attempt;
  object.durable = event.durable;
  if (event.is_request()) object.replier = new std::shared_ptr<Replier>(*event.replier);
  return made;
}

py::object to_event(const Event& event) {
  if (event.payload_owner == nullptr) return make_event(event, nullptr);
  const auto view = event.view();
  return make_event(event, &view);
}

py::object to_event(const ReceivedEvent& event) {
  return make_event(Event{event.topic, event.params, event.payload, event.node, event.id, event.time,
                          event.seq, event.headers, event.replier ? &event.replier : nullptr,
                          event.durable, false, event.attempt},
                    event.view.bytes().empty() ? nullptr : &event.view);
}

py::object to_published(const Published& published) {
  auto* object = allocate(published_type);
  as_published(object) = published;
  return py::reinterpret_steal<py::object>(object);
}

}  // namespace headrace::python
