#include "bindings/python/events/durable.h"

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/workflows.h"
#include "bindings/python/refusals.h"

namespace headrace::python {
namespace {

py::module_ durable_types() { return py::module_::import("headrace._durable"); }

std::optional<EventId> to_event_id(py::handle id) {
  if (id.is_none()) return {};
  return take(EventId::parse(to_text(id, "id")));
}

// --- The native part of headrace.Transaction, which admits one thread at a time.

struct ItemsObject {
  std::shared_ptr<Host> host;
  Transaction items;
};

std::string publish_item(ItemsObject& self, py::handle topic, py::handle params, py::handle payload,
                         const py::dict& options) {
  return take(self.items.publish(to_durable(topic, params, payload, options))).hex();
}

std::string add_item(ItemsObject& self, py::handle topic, py::handle params, py::handle payload,
                     const py::dict& options) {
  return take(self.items.add(to_spec(topic, params, payload, options))).hex();
}

std::string add_workflow_to_items(ItemsObject& self, py::handle spec) {
  return take(self.items.add_workflow(to_workflow(spec))).hex();
}

py::tuple commit_items(ItemsObject& self, py::handle timeout) {
  self.host->target();
  const auto done =
      waiting([&, wait = to_millis(timeout, "timeout")] { return self.items.commit(wait); });
  py::list events, jobs;
  for (const Stored& event : done.events)
    events.append(
        py::make_tuple(event.id.hex(), "disk", event.destinations, event.routed, event.repeated));
  for (const JobId& job : done.jobs) jobs.append(job.hex());
  return py::make_tuple(events, jobs);
}

// --- node.outbox

struct OutboxObject {
  std::shared_ptr<Host> host;
};

template <auto kMethod, typename... Arguments>
auto of_outbox(const OutboxObject& self, const Arguments&... arguments) {
  return waiting([&, outbox = self.host->outbox()] { return (outbox.*kMethod)(arguments...); });
}

template <auto kMethod>
auto of_relay(const OutboxObject& self) {
  return of_outbox<kMethod>(self);
}

template <auto kMethod>
auto of_destination(const OutboxObject& self, py::handle destination) {
  return of_outbox<kMethod>(self, text_or_empty(destination, "destination"));
}

template <auto kMethod>
std::uint64_t of_dead(const OutboxObject& self, py::handle destination, py::handle id) {
  return of_outbox<kMethod>(self, text_or_empty(destination, "destination"), to_event_id(id));
}

std::uint64_t forward_events(const OutboxObject& self, py::handle source, py::handle target) {
  return of_outbox<&Outbox::forward>(self, std::string(to_text(source, "source")),
                                     std::string(to_text(target, "target")));
}

py::object replay_events(const OutboxObject& self, py::handle registration, py::handle since) {
  const auto [count, oldest, damaged] = of_outbox<&Outbox::replay>(
      self, std::string(to_text(registration, "registration")), to_time(since, "since"));
  return durable_types().attr("Replayed")(count, oldest ? from_time(*oldest) : py::none(), damaged);
}

py::object outbox_info(const OutboxObject& self, py::handle destination) {
  return durable_types().attr("outbox_info")(
      from_value(headrace::to_value(of_destination<&Outbox::info>(self, destination))));
}

py::list outbox_rows(const OutboxObject& self, py::handle destination, py::handle state,
                     py::handle id, py::handle after, py::handle limit) {
  const RowFilter filter{text_or_empty(destination, "destination"),
                         take(parse_row_state(to_text(state, "state"))), to_event_id(id),
                         take(to_value(after, "after").as_uint()),
                         static_cast<std::size_t>(to_int(limit, "limit", 1, INT32_MAX))};
  const py::object make = durable_types().attr("OutboxRow");
  py::list rows;
  for (const auto& row : of_outbox<&Outbox::rows>(self, filter))
    rows.append(make(**from_value(headrace::to_value(row))));
  return rows;
}

}  // namespace

DurableEvent to_durable(py::handle topic, py::handle params, py::handle payload,
                        const py::dict& options) {
  DurableEvent event{std::string(to_text(topic, "topic")), to_params(params),
                     Bytes(Buffer(payload).view())};
  for (const auto& [key, given] : options) {
    const auto value = py::reinterpret_borrow<py::object>(given);
    const std::string name = py::str(key);
    if (name == "headers") {
      event.headers = to_texts(value, "headers");
    } else if (name == "retain" || name == "local") {
      (name == "local" ? event.local : event.retain) = py::bool_(value);
    } else if (name == "require") {
      if (value.is_none()) continue;
      event.require = static_cast<unsigned>(to_int(value, "require", 0, INT32_MAX));
    } else if (name == "level") {
      event.level = take(parse_level(to_text(value, "level")));
    } else if (name == "id") {
      event.id = to_event_id(value);
    } else if (name != "durable") {
      raise_unknown_keyword("publish", name,
                            "topic params payload headers retain local require level id durable");
    } else if (!py::bool_(value)) {
      raise_invalid(
          "durable=False is not allowed here, because only a durable event can be part of a "
          "commit; use node.publish() for a best-effort event");
    }
  }
  return event;
}

py::object to_stored(const Stored& stored) {
  return durable_types().attr("Stored")(stored.id.hex(), to_string(stored.level),
                                        stored.destinations, stored.routed, stored.repeated);
}

void set_durable(OnOptions& options, const py::object& durable) {
  if (durable.is_none()) return;
  const bool named = PyUnicode_Check(durable.ptr());
  if (named || py::isinstance(durable, durable_types().attr("Durable")))
    options.durable = to_text(named ? durable : durable.attr("name"), "durable");
  if (options.durable.empty())
    raise_invalid(
        "durable: the name is empty; pass a name, for example durable=\"billing\", or a "
        "headrace.Durable");
  if (named) return;
  const auto time = [&](const char* name) {
    return to_millis_or_none(durable.attr(name), name).value_or(kForever);
  };
  const auto number = [&](const char* name) {
    const py::object given = durable.attr(name);
    return given.is_none() ? kUnlimited : static_cast<unsigned>(to_int(given, name, 0, INT32_MAX));
  };
  options.durability = {time("expires"),        number("disk_percent"),
                        number("max_attempts"), time("backoff"),
                        time("max_backoff"),    py::bool_(durable.attr("freeze")),
                        time("keep_sent"),      py::bool_(durable.attr("drop_oldest"))};
}

py::object begin_transaction(std::shared_ptr<Host> host) {
  auto items = take(Transaction::begin(host->target()));
  items.detach();  // Several asyncio tasks share a thread.
  return durable_types().attr("Transaction")(
      py::cast(ItemsObject{std::move(host), std::move(items)}));
}

py::object to_outbox(std::shared_ptr<Host> host) { return py::cast(OutboxObject{std::move(host)}); }

void bind_durable(py::module_& module) {
  py::class_<ItemsObject>(module, "_Items")
      .def("publish", publish_item)
      .def("add", add_item)
      .def("add_workflow", add_workflow_to_items)
      .def("commit", commit_items);
  const auto one = py::arg("destination");
  const auto any = py::arg("destination") = py::none();
  const auto id = py::arg("id") = py::none();
  py::class_<OutboxObject>(module, "Outbox")
      .def("info", outbox_info, any)
      .def("rows", outbox_rows, any, py::arg("state") = "DEAD", id, py::arg("after") = 0,
           py::arg("limit") = 100)
      .def("retry", of_dead<&Outbox::retry>, any, id)
      .def("discard", of_dead<&Outbox::discard>, any, id)
      .def("drop", of_destination<&Outbox::drop>, one)
      .def("forward", forward_events, py::arg("source"), py::arg("target"))
      .def("replay", replay_events, py::arg("registration"), py::arg("since"))
      .def("pause", of_destination<&Outbox::pause>, one)
      .def("resume", of_destination<&Outbox::resume>, one)
      .def("remove", of_destination<&Outbox::remove>, one)
      .def("relay_once", of_relay<&Outbox::relay_once>)
      .def("purge_once", of_relay<&Outbox::purge_once>)
      .def("nudge", of_relay<&Outbox::nudge>)
      .def("stop", of_relay<&Outbox::stop>)
      .def("start", of_relay<&Outbox::start>)
      .def("is_running", of_relay<&Outbox::is_running>);
}

}  // namespace headrace::python
