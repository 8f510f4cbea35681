#include "bindings/python/host_methods.h"

#include <memory>
#include <utility>
#include <vector>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/futures.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/queues.h"
#include "bindings/python/node.h"
#include "bindings/python/open_client.h"
#include "bindings/python/replicas.h"
#include "nodes/control/metrics.h"
#include "nodes/control/try_calls.h"

namespace headrace::python {

namespace {

std::shared_ptr<Host> host_of(const py::object& self) {
  if (py::isinstance<OpenClient>(self)) return self.cast<OpenClient&>().shared_from_this();
  if (!py::isinstance<NodeObject>(self)) throw py::type_error("expected a Node or a Client");
  return self.cast<NodeObject&>().node;
}

py::object from_replies(std::vector<Reply> replies, bool all) {
  if (!all) return py::cast(std::move(replies.front()));
  py::list list;
  for (auto& reply : replies) list.append(py::cast(std::move(reply)));
  return list;
}

struct RequestForm {
  const char* name;
  bool all;
  bool later;
};

py::object send_request(const RequestForm& form, const py::object& self, const py::object& topic,
                        const py::object& params, const py::object& payload,
                        const py::object& timeout, const py::object& headers) {
  const auto host = host_of(self);
  const auto target = host->target();
  const auto text = to_text(topic, "topic");
  const auto set = to_params(params);
  const Buffer bytes(payload);
  const auto wait = to_millis(timeout, "timeout");
  const PublishOptions options{.headers = to_texts(headers, "headers")};
  const OutgoingEvent event{text, set, bytes.view(), wait, options};
  const bool all = form.all;
  if (!form.later) return from_replies(waiting([&] { return target->request(event, all); }), all);
  const Promise promise(*host, Promise::Cancel::kAllowed);
  const auto settle = promise.settler<std::vector<Reply>>(
      [all](std::vector<Reply> replies) { return from_replies(std::move(replies), all); });
  return promise.begin([&] { return target->try_request(event, all, settle, promise.given_up()); });
}

py::object publish_durable_later(const py::object& self, const py::object& topic,
                                 const py::object& params, const py::object& payload,
                                 const py::object& timeout, const py::kwargs& given) {
  const auto host = host_of(self);
  const auto target = host->target();
  py::dict options;
  for (const auto& [name, value] : given) {
    if (!value.is_none()) options[name] = value;
  }
  const auto event = to_durable(topic, params, payload, options);
  const auto wait = to_millis_or_none(timeout, "timeout").value_or(kForever);
  const Promise promise(*host);
  const auto settle = promise.settler<Stored>(to_stored);
  return promise.begin([&] {
    return control::try_publish_durable(*target, event, target->deadline_for(wait), settle);
  });
}

py::dict metrics_of(const py::object& self, const py::object& member, const py::object& timeout) {
  const auto target = host_of(self)->target();
  const auto name = text_or_empty(member, "node");
  const auto wait = to_millis(timeout, "timeout");
  const auto all = waiting([&] { return read_metrics(target, name, wait); });
  const py::object make = reports().attr("Metric");
  py::dict by_name;
  for (const Metric& metric : all) {
    const char* kind = metric.kind == MetricKind::kCounter ? "counter" : "gauge";
    by_name[from_text(metric.name)] =
        make(from_text(metric.name), kind, metric.value, from_text(metric.help));
  }
  return by_name;
}

template <typename Function, typename... Arguments>
void add_method(py::handle type, const char* name, Function function,
                const Arguments&... arguments) {
  type.attr(name) =
      py::cpp_function(std::move(function), py::name(name), py::is_method(type), arguments...);
}

void add_property(py::handle type, const char* name, py::object (*getter)(const py::object&)) {
  const py::handle property(reinterpret_cast<PyObject*>(&PyProperty_Type));
  type.attr(name) = property(py::cpp_function(getter, py::is_method(type)));
}

}  // namespace

void bind_host_methods(py::handle type) {
  const auto topic = py::arg("topic");
  const auto params = py::arg("params") = py::none();
  const auto payload = py::arg("payload") = py::bytes();
  for (const RequestForm form : {RequestForm{"request", false, false},
                                 {"request_all", true, false},
                                 {"_request_later", false, true},
                                 {"_request_all_later", true, true}}) {
    const auto method = [form](const py::object& self, const py::object& to, const py::object& set,
                               const py::object& bytes, const py::object& timeout,
                               const py::object& headers) {
      return send_request(form, self, to, set, bytes, timeout, headers);
    };
    add_method(type, form.name, method, topic, params, payload, py::arg("timeout") = 5.0,
               py::arg("headers") = py::none());
  }
  add_method(type, "_publish_durable_later", publish_durable_later, topic, params, payload,
             py::arg("timeout") = 30.0);
  add_method(type, "metrics", metrics_of, py::arg("node") = py::none(), py::arg("timeout") = 5.0);
  add_method(type, "transaction",
             [](const py::object& self) { return begin_transaction(host_of(self)); });
  add_property(type, "outbox", [](const py::object& self) { return to_outbox(host_of(self)); });
  add_property(type, "queues",
               [](const py::object& self) { return py::cast(QueuesObject{host_of(self)}); });
  add_property(type, "replicas",
               [](const py::object& self) { return py::cast(ReplicasObject{host_of(self)}); });
}

}  // namespace headrace::python
