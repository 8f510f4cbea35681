#include "bindings/python/jobs/schedules.h"

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/jobs/jobs.h"
#include "core/call/schedule_value.h"
#include "headrace/schedules.h"

namespace headrace::python {
namespace {

struct ScheduleCalls {
  std::shared_ptr<Host> host;
};

bool to_bool(py::handle value, const std::string& what) {
  if (!PyBool_Check(value.ptr())) {
    raise_invalid(what + ": expected True or False, found " + Py_TYPE(value.ptr())->tp_name);
  }
  return value.ptr() == Py_True;
}

// `job` and `event` are tuples of topic, parameters, payload and options.
void set_field(ScheduleSpec& spec, const std::string& name, py::handle value) {
  const auto* what = name.c_str();
  const auto part = [&](int index) { return py::object(value[py::int_(index)]); };
  if (name == "when") spec.when = one_or_many(value, what);
  if (name == "job") spec.job = to_spec(part(0), part(1), part(2), part(3));
  if (name == "event") spec.event = to_durable(part(0), part(1), part(2), part(3));
  if (name == "tz") spec.tz = to_text(value, what);
  if (name == "catch_up") spec.catch_up = take(parse_catch_up(to_text(value, what)));
  if (name == "overlap") spec.overlap = take(parse_overlap(to_text(value, what)));
  if (name == "jitter") spec.jitter = to_millis(value, what);
  if (name == "first") spec.first = to_time(value, name);
  if (name == "last") spec.last = to_time(value, name);
  if (name == "suspended") spec.suspended = to_bool(value, name);
  if (name == "failover") spec.failover = to_bool(value, name);
  if (name == "keep") spec.keep = to_bool(value, name);
  if (name == "program") spec.program = one_or_many(value, what);
  if (name == "handler") spec.handler = to_text(value, what);
}

ScheduleSpec to_schedule(py::handle fields) {
  ScheduleSpec spec;
  for (const auto& [name, value] : py::reinterpret_borrow<py::dict>(fields)) {
    set_field(spec, py::str(name), value);
  }
  return spec;
}

// The arguments that each call needs, converted while the GIL is held.
struct Asked {
  Asked(const ScheduleCalls& self, py::handle given_name, py::handle timeout)
      : schedules(self.host->schedules()),
        name(text_or_empty(given_name, "name")),
        wait(to_millis(timeout, "timeout")) {}

  Schedules schedules;
  std::string name;
  Millis wait;
};

py::object to_row(const ScheduleInfo& info) { return from_params(schedule_value(info)); }

py::object check_spec(const ScheduleCalls&, py::handle name, py::handle fields) {
  take(check_schedule(to_text(name, "name"), to_schedule(fields)));
  return py::none();
}

py::object set_spec(const ScheduleCalls& self, py::handle name, py::handle fields,
                    py::handle timeout) {
  Asked asked(self, name, timeout);
  auto spec = to_schedule(fields);
  return to_row(waiting([&] { return asked.schedules.set(asked.name, spec, asked.wait); }));
}

template <auto kMethod>
py::object told_of(const ScheduleCalls& self, py::handle name, py::handle timeout) {
  Asked asked(self, name, timeout);
  return to_row(waiting([&] { return (asked.schedules.*kMethod)(asked.name, asked.wait); }));
}

py::object move_one(const ScheduleCalls& self, py::handle name, py::handle node,
                    py::handle timeout) {
  Asked asked(self, name, timeout);
  const std::string home(to_text(node, "node"));
  return to_row(waiting([&] { return asked.schedules.move(asked.name, home, asked.wait); }));
}

py::object run_now(const ScheduleCalls& self, py::handle name, py::handle timeout) {
  Asked asked(self, name, timeout);
  const auto run = waiting([&] { return asked.schedules.run(asked.name, asked.wait); });
  if (run.event) return from_text(run.id.hex());
  auto jobs = self.host->jobs();
  return to_job_handle(*self.host, waiting([&] { return jobs.handle(run.id, asked.wait); }),
                       run.skipped);
}

py::object remove_one(const ScheduleCalls& self, py::handle name, py::handle timeout) {
  Asked asked(self, name, timeout);
  waiting([&] { return asked.schedules.remove(asked.name, asked.wait); });
  return py::none();
}

py::list list_all(const ScheduleCalls& self, py::handle timeout) {
  Asked asked(self, py::none(), timeout);
  py::list rows;
  for (const auto& one : waiting([&] { return asked.schedules.list(asked.wait); })) {
    rows.append(to_row(one));
  }
  return rows;
}

py::list prune_own(const ScheduleCalls& self, py::handle timeout) {
  Asked asked(self, py::none(), timeout);
  py::list names;
  for (const auto& name : waiting([&] { return asked.schedules.prune(asked.wait); })) {
    names.append(from_text(name));
  }
  return names;
}

py::object schedule_decorator(const py::object& self, const py::object& when,
                              const py::kwargs& options) {
  return self.attr("schedules").attr("_decorator")(self, when, options);
}

}  // namespace

py::object make_schedules(std::shared_ptr<Host> host) {
  return py::module_::import("headrace._schedules")
      .attr("Schedules")(ScheduleCalls{std::move(host)});
}

void bind_schedules(py::module_& module, NodeClass& node) {
  py::class_<ScheduleCalls>(module, "_ScheduleCalls")
      .def("check", check_spec)
      .def("set", set_spec)
      .def("show", told_of<&Schedules::show>)
      .def("suspend", told_of<&Schedules::suspend>)
      .def("resume", told_of<&Schedules::resume>)
      .def("move", move_one)
      .def("run", run_now)
      .def("remove", remove_one)
      .def("list", list_all)
      .def("prune", prune_own);
  node.def_property_readonly("schedules", [](const NodeObject& self) { return self.schedules; })
      .def("schedule", schedule_decorator, py::arg("when"));
}

}  // namespace headrace::python
