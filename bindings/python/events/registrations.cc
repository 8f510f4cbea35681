#include "bindings/python/events/registrations.h"

#include <pybind11/stl.h>

#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "bindings/python/callbacks.h"
#include "bindings/python/client.h"
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/events/event.h"
#include "bindings/python/events/event_reader.h"
#include "core/event/registration/named_filter.h"
#include "nodes/events/event_access.h"
#include "nodes/threads/clock.h"

namespace headrace::python {

namespace {

// The registration lasts until the node closes, even if the Python object is destroyed. The handle
// is detached by keep(), so its destructor does nothing, also in a forked child.
struct RegistrationObject {
  std::shared_ptr<OpenNode> node;
  Registration handle;
};
// Ends with the Python object.
struct SubscriptionObject {
  std::shared_ptr<Host> host;
  Subscription events;
};

// The options of a registration, as Python passes them.
struct Wishes {
  bool sink;
  py::object where, every, evaluate;
  bool phase;
  py::object count, group;
  bool latest;
  py::object overflow, queue, durable;
};

OnOptions to_options(const NodeObject& self, const Wishes& given) {
  OnOptions options{.sink = given.sink,
                    .where = text_or_empty(given.where, "where"),
                    .every = to_millis(given.every, "every"),
                    .phase = given.phase,
                    .group = text_or_empty(given.group, "group"),
                    .latest = given.latest,
                    .overflow = take(parse_overflow(to_text(given.overflow, "overflow")))};
  if (py::isinstance<py::str>(given.evaluate)) {
    options.evaluator.name = to_text(given.evaluate, "evaluate");
  } else if (py::isinstance(given.evaluate,
                            py::module_::import("headrace._evaluator").attr("Evaluator"))) {
    options.evaluator = {std::string(to_text(given.evaluate.attr("name"), "name")),
                         to_params(given.evaluate.attr("params"))};
  } else if (!given.evaluate.is_none()) {
    if (!self.node)
      raise_invalid("evaluate: a client runs no functions; give a name or an Evaluator");
    options.evaluate = event_evaluator(self.node->keep(to_function(given.evaluate, "evaluate")));
  }
  if (!given.evaluate.is_none() && !options.evaluate)
    take(check_evaluator_name(options.evaluator.name));
  const auto number = [](const py::object& object,
                         const char* what) -> std::optional<std::uint64_t> {
    if (object.is_none()) return std::nullopt;
    return static_cast<std::uint64_t>(to_int(object, what, 1, std::numeric_limits<int>::max()));
  };
  options.count = number(given.count, "count");
  options.queue = number(given.queue, "queue");
  set_durable(options, given.durable);
  return options;
}

std::function<void(const Event&)> to_callback(const NodeObject& self, py::object function,
                                              const py::object& durable) {
  to_function(function, "fn");
  if (!durable.is_none())
    function = py::module_::import("headrace._durable").attr("to_its_end")(function);
  return event_callback(self.node->keep(function.ptr()));
}

py::object add_registration(const NodeObject& self, const py::object& topic,
                            const py::object& function, const Wishes& wishes) {
  auto& node = self.node->get();
  auto callback = to_callback(self, function, wishes.durable);
  std::string text(to_text(topic, "topic"));
  auto options = to_options(self, wishes);
  const auto remember = replace_redefined(py::cast(&self), "unregister", topic, function);
  auto handle = waiting<GilUntilWait>(
      [&] { return node.on(std::move(text), std::move(callback), std::move(options)); });
  handle.keep();
  return remember(RegistrationObject{self.node, std::move(handle)});
}

py::object register_function(const NodeObject& self, const py::object& topic,
                             const py::object& function, bool sink, const py::object& where,
                             const py::object& every, const py::object& evaluate, bool phase,
                             const py::object& count, const py::object& group, bool latest,
                             const py::object& overflow, const py::object& queue,
                             const py::object& durable) {
  return add_registration(
      self, topic, function,
      {sink, where, every, evaluate, phase, count, group, latest, overflow, queue, durable});
}

py::cpp_function on(const py::object& self, const py::object& topic, bool sink,
                    const py::object& where, const py::object& every, const py::object& evaluate,
                    bool phase, const py::object& count, const py::object& group, bool latest,
                    const py::object& overflow, const py::object& queue,
                    const py::object& durable) {
  // A bare `@node.on` would pass the function as the topic, and register nothing.
  to_text(topic, "topic");
  return py::cpp_function(
      [self, topic,
       wishes = Wishes{sink, where, every, evaluate, phase, count, group, latest, overflow, queue,
                       durable}](const py::object& function) {
        add_registration(self.cast<NodeObject&>(), topic, function, wishes);
        return function;
      },
      py::arg("function"));
}

void offer_evaluator(const NodeObject& self, const py::object& name, const py::object& function) {
  auto& node = self.node->get();
  auto code = evaluator_code(self.node->keep(to_function(function, "fn", "event, **params")));
  take(node.offer_evaluator(std::string(to_text(name, "name")), std::move(code)));
  drop_kept();
}

py::cpp_function evaluator(const py::object& self, const py::object& name) {
  self.cast<NodeObject&>().node->get();
  to_text(name, "name");
  return py::cpp_function(
      [self, name](const py::object& function) {
        offer_evaluator(self.cast<NodeObject&>(), name, function);
        return function;
      },
      py::arg("function"));
}

bool unregister(RegistrationObject& self) {
  self.node->get();
  const bool removed = waiting([&] { return Result<bool>(self.handle.unregister()); });
  drop_kept();
  return removed;
}

py::list registrations(const NodeObject& self) {
  py::list list;
  for (auto& info : self.node->get().registrations()) list.append(py::cast(std::move(info)));
  return list;
}

// --- Subscriptions

py::object subscribe(const NodeObject& self, const py::object& topic, const py::object& function,
                     const py::object& where, const py::object& every, const py::object& evaluate,
                     bool phase, const py::object& count, const py::object& group, bool latest,
                     const py::object& overflow, const py::object& queue, const py::object& durable,
                     bool requests) {
  auto& node = self.node->get();
  std::string text(to_text(topic, "topic"));
  auto options = to_options(
      self, {false, where, every, evaluate, phase, count, group, latest, overflow, queue, durable});
  options.requests = requests;
  options.zero_copy = true;
  if (function.is_none()) {
    return py::cast(
        SubscriptionObject{self.node, take(node.subscribe(std::move(text), std::move(options)))});
  }
  auto callback = to_callback(self, function, durable);
  const auto remember = replace_redefined(py::cast(&self), "unregister", topic, function);
  auto handle = waiting<GilUntilWait>(
      [&] { return node.subscribe(std::move(text), std::move(callback), std::move(options)); });
  handle.keep();
  return remember(RegistrationObject{self.node, std::move(handle)});
}

// The subscription behind a subscription or a handler of headrace.aio.
SubscriptionObject listen_on_loop(const NodeObject& self, const py::object& topic, bool handles,
                                  bool claims, const py::dict& given) {
  using Access = runtime::EventAccess;
  auto& node = self.node->get();
  std::string text(to_text(topic, "topic"));
  const auto is_set = [&](const char* name) { return static_cast<bool>(py::bool_(given[name])); };
  auto options =
      to_options(self, {is_set("sink"), given["where"], given["every"], given["evaluate"],
                        is_set("phase"), given["count"], given["group"], is_set("latest"),
                        given["overflow"], given["queue"], given["durable"]});
  options.requests = is_set("requests");
  options.zero_copy = true;
  const auto reader = handles ? Access::Reader::kHandler : Access::Reader::kLoop;
  return {self.node, waiting<GilUntilWait>([&] {
            return Access::subscribe(node, std::move(text), std::move(options), reader, claims);
          })};
}

SubscriptionObject listen_as_client(OpenClient& self, const py::object& topic,
                                    const py::object& function, const Wishes& wishes, bool claims) {
  if (!function.is_none()) {
    raise_invalid(std::string("fn: a client runs no callbacks; iterate over ") +
                  (claims ? "on" : "subscribe") + "(topic), or open a headrace.Node");
  }
  const auto open = self.get();
  std::string text(to_text(topic, "topic"));
  auto options = to_options({}, wishes);
  return {self.shared_from_this(), client::to_shared(waiting([&] {
            return client::listen(*open, std::move(text), options, claims,
                                  runtime::transfer_deadline(Millis{5000}));
          }))};
}

SubscriptionObject subscribe_client(OpenClient& self, const py::object& topic,
                                    const py::object& function, const py::object& where,
                                    const py::object& every, bool phase, const py::object& group,
                                    bool latest, const py::object& overflow,
                                    const py::object& queue, const py::object& evaluate,
                                    const py::object& count) {
  return listen_as_client(
      self, topic, function,
      {false, where, every, evaluate, phase, count, group, latest, overflow, queue, py::none()},
      false);
}

SubscriptionObject claim_as_client(OpenClient& self, const py::object& topic,
                                   const py::object& function, bool sink, const py::object& where,
                                   const py::object& every, bool phase, const py::object& group,
                                   bool latest, const py::object& overflow, const py::object& queue,
                                   const py::object& evaluate, const py::object& count) {
  return listen_as_client(
      self, topic, function,
      {sink, where, every, evaluate, phase, count, group, latest, overflow, queue, py::none()},
      true);
}

constexpr Millis kEver = std::chrono::hours(24 * 365);

// Waits without the GIL. Ctrl-C ends the wait.
Result<std::optional<ReceivedEvent>> take_event(const SubscriptionObject& self, Millis timeout) {
  auto event = [&] {
    const GilRelease guard;
    return self.events.next(timeout);
  }();
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
  return event;
}

py::object next_event(const SubscriptionObject& self, const py::object& timeout) {
  const auto wait = timeout.is_none() ? kEver : to_millis(timeout, "timeout");
  const auto event = take(take_event(self, wait));
  return event ? to_event(*event) : py::none();
}

py::object iterate(const SubscriptionObject& self) {
  for (;;) {
    const auto event = take_event(self, kEver);
    if (!event && event.error().code == Code::kClosed) throw py::stop_iteration();
    if (const auto& got = take(event)) return to_event(*got);
  }
}

void end(SubscriptionObject& self) {
  {
    const GilRelease guard;
    self.events.close();
  }
  drop_kept();
}

// --- Classes

void bind_registration_info(py::module_& module) {
  using Info = RegistrationInfo;
  py::class_<Info>(module, "RegistrationInfo")
      .def_readonly("id", &Info::id)
      .def_property_readonly("topic", [](const Info& info) { return from_text(info.topic); })
      .def_readonly("sink", &Info::sink)
      .def_property_readonly("where", [](const Info& info) { return from_text(info.where); })
      .def_property_readonly("group", [](const Info& info) { return from_text(info.group); })
      .def_property_readonly("overflow",
                             [](const Info& info) { return from_text(to_string(info.overflow)); })
      .def_readonly("queue", &Info::queue)
      .def_readonly("offered", &Info::offered)
      .def_readonly("acted", &Info::acted)
      .def_readonly("failed", &Info::failed)
      .def_readonly("dropped", &Info::dropped)
      .def_readonly("left", &Info::left)
      .def("__repr__", [](const Info& info) {
        return "<headrace.RegistrationInfo " + std::to_string(info.id) + " '" + info.topic + "'>";
      });
}

void bind_classes(py::module_& module) {
  py::class_<RegistrationObject>(module, "Registration")
      .def_property_readonly("id", [](const RegistrationObject& self) { return self.handle.id(); })
      .def("unregister", unregister);
  py::class_<SubscriptionObject>(module, "Subscription")
      .def("next", next_event, py::arg("timeout") = py::none())
      .def("__iter__", [](const py::object& self) { return self; })
      .def("__next__", iterate)
      .def_property_readonly("dropped",
                             [](const SubscriptionObject& self) { return self.events.dropped(); })
      .def("close", end)
      .def("_reader",
           [](const SubscriptionObject& self) { return to_reader(self.events.buffer()); })
      .def("__enter__", [](const py::object& self) { return self; })
      .def("__exit__", [](SubscriptionObject& self, const py::args&) { end(self); });
}

}  // namespace

void bind_client_subscribe(ClientClass& client) {
  client.def("subscribe", subscribe_client, py::arg("topic"), py::arg("fn") = py::none(),
             py::kw_only(), py::arg("where") = py::none(), py::arg("every") = 0,
             py::arg("phase") = true, py::arg("group") = py::none(), py::arg("latest") = false,
             py::arg("overflow") = "newest", py::arg("queue") = py::none(),
             py::arg("evaluate") = py::none(), py::arg("count") = py::none());
  client.def("on", claim_as_client, py::arg("topic"), py::arg("fn") = py::none(), py::kw_only(),
             py::arg("sink") = false, py::arg("where") = py::none(), py::arg("every") = 0,
             py::arg("phase") = true, py::arg("group") = py::none(), py::arg("latest") = false,
             py::arg("overflow") = "newest", py::arg("queue") = py::none(),
             py::arg("evaluate") = py::none(), py::arg("count") = py::none());
}

void bind_registrations(py::module_& module, NodeClass& node) {
  bind_registration_info(module);
  bind_event_reader(module);
  bind_classes(module);
  node.def("register", register_function, py::arg("topic"), py::arg("fn"), py::arg("sink") = false,
           py::arg("where") = py::none(), py::arg("every") = 0, py::arg("evaluate") = py::none(),
           py::arg("phase") = true, py::arg("count") = py::none(), py::arg("group") = py::none(),
           py::arg("latest") = false, py::arg("overflow") = "newest", py::arg("queue") = py::none(),
           py::arg("durable") = py::none())
      .def("on", on, py::arg("topic"), py::arg("sink") = false, py::arg("where") = py::none(),
           py::arg("every") = 0, py::arg("evaluate") = py::none(), py::arg("phase") = true,
           py::arg("count") = py::none(), py::arg("group") = py::none(), py::arg("latest") = false,
           py::arg("overflow") = "newest", py::arg("queue") = py::none(),
           py::arg("durable") = py::none())
      .def("subscribe", subscribe, py::arg("topic"), py::arg("fn") = py::none(),
           py::arg("where") = py::none(), py::arg("every") = 0, py::arg("evaluate") = py::none(),
           py::arg("phase") = true, py::arg("count") = py::none(), py::arg("group") = py::none(),
           py::arg("latest") = false, py::arg("overflow") = "newest", py::arg("queue") = py::none(),
           py::arg("durable") = py::none(), py::kw_only(), py::arg("requests") = false)
      .def("_listen", listen_on_loop)
      .def("offer_evaluator", offer_evaluator, py::arg("name"), py::arg("fn"))
      .def("evaluator", evaluator, py::arg("name"))
      .def("registrations", registrations);
}

}  // namespace headrace::python
