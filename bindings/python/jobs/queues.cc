#include "bindings/python/jobs/queues.h"

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs/jobs.h"
#include "core/queue/queue_spec.h"

namespace headrace::python {
namespace {

struct QueueObject {
  std::shared_ptr<Host> host;
  std::string name;
};

// Calls a method of Queues with the queue's name.
template <auto kMethod>
auto with_name(const QueueObject& self, const py::object& timeout) {
  auto queues = self.host->queues();
  const auto wait = to_millis(timeout, "timeout");
  return waiting([&] { return (queues.*kMethod)(self.name, wait); });
}

template <auto kMethod>
void with_node(const QueuesObject& self, const py::object& node, const py::object& timeout) {
  with_name<kMethod>({self.host, std::string(to_text(node, "node"))}, timeout);
}

ParamSet to_queue_options(const py::dict& given) {
  ParamSet options;
  for (const auto& [key, value] : given) {
    const std::string name = py::str(key);
    options.set(name, py::hasattr(value, "total_seconds")
                          ? to_value(value.attr("total_seconds")(), name)
                          : to_value(value, name));
  }
  return options;
}

py::dict set_queue(const QueueObject& self, const py::kwargs& given) {
  auto queues = self.host->queues();
  const ParamSet options = to_queue_options(given);
  return from_params(waiting([&] { return queues.set(self.name, options); }));
}

// Returns the options as a new queue would store them. Needs no node.
py::dict check_queue(const py::object& name, const py::dict& given) {
  return from_params(take(job::change_options(to_text(name, "name"), {}, to_queue_options(given))));
}

py::object drain_queue(const QueueObject& self, const py::object& timeout) {
  auto queues = self.host->queues();
  const auto wait = to_millis_or_none(timeout, "timeout");
  return reports().attr("owners")(
      from_value(headrace::to_value(waiting([&] { return queues.drain(self.name, wait); }))));
}

void move_queue(const QueueObject& self, const py::object& to, bool force,
                const py::object& timeout) {
  auto queues = self.host->queues();
  const std::string home(to_text(to, "to"));
  const auto wait = to_millis_or_none(timeout, "timeout");
  waiting([&] { return queues.move(self.name, home, force, wait); });
}

bool cancel_queue_move(const QueueObject& self, const py::object& timeout) {
  auto queues = self.host->queues();
  const auto wait = to_millis_or_none(timeout, "timeout");
  return waiting([&] { return queues.cancel_move(self.name, wait); });
}

void remove_queue(const QueueObject& self, const py::object& timeout, bool force) {
  auto queues = self.host->queues();
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return queues.remove(self.name, force, wait); });
}

py::object purge_queue(const QueueObject& self, const py::object& timeout) {
  return to_tally(with_name<&Queues::purge>(self, timeout));
}

py::object to_report(const QueueReport& report) {
  return reports().attr("report")(from_value(headrace::to_value(report)));
}

py::object show_queue(const QueueObject& self, const py::object& timeout) {
  return to_report(with_name<&Queues::show>(self, timeout)).attr("queues")[from_text(self.name)];
}

py::object list_queues(const QueuesObject& self, const py::object& timeout) {
  return to_report(waiting([queues = self.host->queues(), wait = to_millis(timeout, "timeout")] {
    return queues.list(wait);
  }));
}

}  // namespace

void bind_queues(py::module_& module) {
  module.def("_check_queue", check_queue);
  const auto timeout = py::arg("timeout") = 30.0;
  py::class_<QueueObject>(module, "Queue")
      .def_readonly("name", &QueueObject::name)
      .def("set", set_queue)
      .def("info", show_queue, py::arg("timeout") = 5.0)
      .def("suspend", with_name<&Queues::suspend>, timeout)
      .def("drain", drain_queue, py::arg("timeout") = py::none())
      .def("resume", with_name<&Queues::resume>, timeout)
      .def("move", move_queue, py::arg("to"), py::kw_only(), py::arg("force").noconvert() = false,
           py::arg("timeout") = py::none())
      .def("cancel_move", cancel_queue_move, py::arg("timeout") = py::none())
      .def("purge", purge_queue, timeout)
      .def("remove", remove_queue, timeout, py::kw_only(), py::arg("force").noconvert() = false)
      .def("__repr__",
           [](const QueueObject& self) { return "<headrace.Queue " + self.name + ">"; });
  py::class_<QueuesObject>(module, "Queues")
      .def(
          "__getitem__",
          [](const QueuesObject& self, const py::object& name) {
            return QueueObject{self.host, std::string(to_text(name, "name"))};
          },
          py::arg("name"))
      .def("__iter__",
           [](const QueuesObject& self) {
             return py::iter(list_queues(self, py::float_(5.0)).attr("queues"));
           })
      .def("info", list_queues, py::arg("timeout") = 5.0)
      .def("suspend_node", with_node<&Queues::suspend_node>, py::arg("node"), timeout)
      .def("resume_node", with_node<&Queues::resume_node>, py::arg("node"), timeout);
}

}  // namespace headrace::python
