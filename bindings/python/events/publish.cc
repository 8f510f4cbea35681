// Node.publish and Node.try_publish, which are called up to a million times a second, and Client.publish.
#include <optional>
#include <type_traits>

#include "bindings/python/arguments.h"
#include "bindings/python/client.h"
#include "bindings/python/convert.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/event.h"
#include "bindings/python/events/event_reader.h"
#include "bindings/python/futures.h"
#include "bindings/python/node.h"
#include "bindings/python/events/payloads.h"
#include "headrace/limits/messages.h"
#include "nodes/client/connection.h"
#include "nodes/events/event_access.h"

namespace headrace::python {

namespace {

// Made by bind_publish: a static of these functions would be locked while it is made.
const Signature<11>* publish_signature = nullptr;
const Signature<6>* try_publish_signature = nullptr;

const ParamSet& none() {
  static const auto* const empty = new ParamSet;
  return *empty;
}

bool is_given(PyObject* object) { return object != nullptr && object != Py_None; }

bool is_true(PyObject* object) {
  const int truth = object == nullptr ? 0 : PyObject_IsTrue(object);
  if (truth < 0) throw py::error_already_set();
  return truth == 1;
}

Millis to_timeout(PyObject* timeout) {
  if (timeout == nullptr) return kPublishTimeout;
  return timeout == Py_None ? kForever : to_millis(timeout, "timeout");
}

// Of a publish, as Python gives it: as long as its arguments live.
class Outgoing {
 public:
  Outgoing(PyObject* topic, PyObject* params, PyObject* payload, PyObject* headers,
           PyObject* retain, PyObject* local)
      : topic_(to_text(topic, "topic")) {
    if (is_given(params)) params_ = to_params(params);
    if (payload != nullptr) payload_.emplace(payload);
    if (is_given(headers)) options_.headers = to_texts(headers, "headers");
    options_.retain = is_true(retain);
    options_.local = is_true(local);
  }

  std::string_view topic() const { return topic_; }
  const ParamSet& params() const { return params_ ? *params_ : none(); }
  BytesView payload() const { return payload_ ? payload_->view() : BytesView(); }
  const PublishOptions& options() const { return options_; }

 private:
  std::string_view topic_;
  std::optional<ParamSet> params_;
  std::optional<Buffer> payload_;
  PublishOptions options_;
};

Node& node_of(PyObject* self) { return py::handle(self).cast<NodeObject&>().node->get(); }

Node* node_at(PyObject* self) { return &node_of(self); }
std::shared_ptr<Client> client_at(PyObject* self) { return py::handle(self).cast<OpenClient&>().get(); }

template <auto kPublisherAt>
PyObject* publish(PyObject* self, PyObject* const* given, Py_ssize_t count, PyObject* keywords) {
  return returned([&] {
    const auto [topic, params, payload, timeout, headers, retain, local, durable, require, level, id] =
        publish_signature->read(given, count, keywords);
    const auto publisher = kPublisherAt(self);
    if (is_true(durable)) {
      py::dict options;
      for (const auto& [name, value] : {std::pair("headers", headers), {"retain", retain}, {"local", local},
                                        {"require", require}, {"level", level}, {"id", id}}) {
        if (is_given(value)) options[name] = py::handle(value);
      }
      const py::bytes nothing;
      const auto event = to_durable(topic, is_given(params) ? params : Py_None, payload != nullptr ? payload : nothing.ptr(), options);
      const auto wait = timeout == nullptr ? Millis{30'000} : to_timeout(timeout);
      return to_stored(waiting([&] { return publisher->publish_durable(event, wait); }));
    }
    if (is_true(require) || is_given(level) || is_given(id)) raise_invalid("`require`, `level` and `id` need durable=True");
    const Outgoing event(topic, params, payload, headers, retain, local);
    const auto wait = to_timeout(timeout);
    if constexpr (std::is_same_v<decltype(publisher), Node* const>) {
      if (auto loan = take_loan(payload)) {
        return to_published(waiting<GilUntilWait>([&] {
          return publisher->publish_loan(event.topic(), event.params(), std::move(*loan), wait, event.options());
        }));
      }
    }
    const auto call = [&] {
      return publisher->publish(event.topic(), event.params(), event.payload(), wait, event.options());
    };
    // Others need not wait while much is copied.
    const bool is_large = event.payload().size() > limits::kChunkBytes;
    return to_published(is_large ? waiting(call) : waiting<GilUntilWait>(call));
  });
}

// Never waits, so the GIL stays.
PyObject* try_publish(PyObject* self, PyObject* const* given, Py_ssize_t count,
                      PyObject* keywords) {
  return returned([&] {
    const auto [topic, params, payload, headers, retain, local] =
        try_publish_signature->read(given, count, keywords);
    auto& node = node_of(self);
    const Outgoing event(topic, params, payload, headers, retain, local);
    if (auto loan = take_loan(payload)) {
      return to_published(
          take(node.publish_loan(event.topic(), event.params(), std::move(*loan), Millis{0}, event.options())));
    }
    return to_published(
        take(node.try_publish(event.topic(), event.params(), event.payload(), event.options())));
  });
}

// For headrace.aio, which passes the first seven arguments of publish(). Returns a _WaitingPublish
// where publish() would block.
PyObject* start_publish(PyObject* self, PyObject* const* given, Py_ssize_t count, PyObject* keywords) {
  return returned([&] {
    const auto [topic, params, payload, timeout, headers, retain, local, durable, require, level, id] =
        publish_signature->read(given, count, keywords);
    const auto& open = py::handle(self).cast<NodeObject&>().node;
    auto& node = open->get();
    const Outgoing event(topic, params, payload, headers, retain, local);
    std::shared_ptr<runtime::WaitingPublish> later;
    const auto wait = to_timeout(timeout);
    const auto loan = take_loan(payload);
    const auto published = take(runtime::EventAccess::publish(
        node, event.topic(), event.params(), event.payload(), wait, event.options(), later, loan ? &*loan : nullptr));
    return later ? to_waiting_publish(open, std::move(later)) : to_published(published);
  });
}

py::object publish_later(OpenClient& self, const py::object& topic, const py::object& params,
                         const py::object& payload, const py::object& timeout, const py::object& headers,
                         const py::object& retain) {
  const auto connection = client::connection_of(*self.get());
  const Outgoing event(topic.ptr(), params.ptr(), payload.ptr(), headers.ptr(), retain.ptr(), nullptr);
  const auto wait = to_timeout(timeout.ptr());
  const Promise promise(self);
  const auto settle = promise.settler<Published>(to_published);
  return promise.begin([&] {
    return connection->try_publish({event.topic(), event.params(), event.payload(), wait, event.options()}, settle);
  });
}

template <typename Function>
PyCFunction as_method(Function* function) {
  return reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(function));
}

// `method` must live as long as the process.
void add_fast_method(py::handle type, PyMethodDef& method) {
  const auto made = py::reinterpret_steal<py::object>(
      PyDescr_NewMethod(reinterpret_cast<PyTypeObject*>(type.ptr()), &method));
  if (!made) throw py::error_already_set();
  type.attr(method.ml_name) = made;
}

}  // namespace

void bind_client_publish(ClientClass& client) {
  static PyMethodDef method{"publish", as_method(publish<client_at>), METH_FASTCALL | METH_KEYWORDS, nullptr};
  add_fast_method(client, method);
  client.def("_publish_later", publish_later, py::arg("topic"), py::arg("params") = py::none(),
             py::arg("payload") = py::bytes(), py::arg("timeout") = 1.0, py::arg("headers") = py::none(),
             py::arg("retain") = false);
}

void bind_publish(const NodeClass& node) {
  publish_signature = new Signature<11>(
      "publish", {"topic", "params", "payload", "timeout", "headers", "retain", "local", "durable", "require", "level", "id"});
  try_publish_signature =
      new Signature<6>("try_publish", {"topic", "params", "payload", "headers", "retain", "local"});
  static std::array<PyMethodDef, 3> methods{{
      {"_start_publish", as_method(start_publish), METH_FASTCALL | METH_KEYWORDS, nullptr},
      {"publish", as_method(publish<node_at>), METH_FASTCALL | METH_KEYWORDS, nullptr},
      {"try_publish", as_method(try_publish), METH_FASTCALL | METH_KEYWORDS, nullptr},
  }};
  for (auto& method : methods) add_fast_method(node, method);
}

}  // namespace headrace::python
