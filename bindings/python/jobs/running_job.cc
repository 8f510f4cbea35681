#include "bindings/python/jobs/running_job.h"

#include <memory>

#include "bindings/python/callbacks.h"
#include "bindings/python/convert.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs/job_lines.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/workflows.h"
#include "core/call/job/task_params.h"
#include "nodes/handlers/consumer_entry.h"
#include "nodes/threads/clock.h"
#include "nodes/handlers/deferred_run.h"

namespace headrace::python {

struct Run {
  explicit Run(RunningJob& job)
      : live(job),
        hold(job.hold()),
        id(job.id()),
        topic(job.topic()),
        payload(job.payload()),
        attempt(job.attempt()),
        deliveries(job.deliveries()),
        is_last_attempt(job.is_last_attempt().value_or(false)),
        added(job.added()),
        key(job.key()),
        last_error(job.last_error()) {}

  std::optional<RunningJob> live;  // until the handler has returned, unless it is deferred
  std::optional<DeferredJob> deferred{};
  runtime::StartCheck check = runtime::StartCheck::of_this_thread();
  unsigned forked = forks();
  std::shared_ptr<const void> hold;
  JobId id;
  std::string_view topic;  // in what `hold` keeps
  BytesView payload;
  unsigned attempt, deliveries;
  bool is_last_attempt;
  WallTime added;
  std::string_view key, last_error;
  py::object params{};  // null until somebody asks
  py::object headers{};  // Null until it is read.
  StopReason last_reason = StopReason::kNone;  // When the handler returned.
  bool has_outputs = false;                    // Whether the handler has tried to add a job or an event.
};

namespace {

py::object params_of(Run& run) {
  if (!run.params) {
    if (!run.live) {
      raise({Code::kClosed, "the handler has returned; read `params` while it runs"});
    }
    const ParamSet& stored = runtime::state_of(*run.live).stored_params();
    const bool is_packed = has_arguments_in_payload(stored);
    py::object params = from_params(stored);
    if (is_packed) {  // Python's reader keeps the order of dicts.
      const auto hold = run.live->hold();
      const auto payload = py::memoryview::from_memory(run.payload.data(), std::ssize(run.payload));
      params = py::module_::import("headrace._tasks.packing").attr("unpack")(params, payload);
    }
    run.params = std::move(params);
  }
  return run.params;
}

py::object headers_of(Run& run) {
  if (!run.headers) {
    if (!run.live) raise({Code::kClosed, "the handler has returned; read `headers` while it runs"});
    run.headers = from_texts(run.live->headers());
  }
  return run.headers;
}

// Holds the job, and with it the bytes, for as long as anybody looks at them.
py::object payload_of(const py::object& self) {
  auto* view = PyMemoryView_FromObject(self.ptr());
  if (view == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(view);
}

py::object json_of(const Run& run) {
  return py::module_::import("json").attr("loads")(from_bytes(run.payload));
}

py::buffer_info buffer_of(Run& run) {
  return {const_cast<char*>(run.payload.data()),          1,   "B", 1,
          {static_cast<py::ssize_t>(run.payload.size())}, {1}, true};
}

RunningJob live_of(const Run& run) {
  if (run.forked != forks()) raise_forked();
  if (!run.live)
    raise({Code::kClosed,
           "the handler has returned; to use the job after that, return a Future from the handler"});
  return *run.live;
}

void call_on_stop(const Run& run, const py::object& callback) {
  runtime::watch_stop(live_of(run), [kept = std::make_shared<Kept>(callback.ptr())](StopReason reason) {
    const CallbackGil gil;
    if (!gil) return;
    PyObject* const result = call_shielded(kept->get(), from_reason(reason).ptr());
    if (result == nullptr) PyErr_WriteUnraisable(kept->get());
    Py_XDECREF(result);
  });
}

std::uint64_t to_steps(const py::object& number, const char* what) {
  const auto steps = to_value(number, what).as_uint();
  if (!steps) raise_invalid(std::string(what) + ": expected a whole number of steps, 0 or more");
  return *steps;
}

// Arguments first, here and below: while they are read another thread may run, and the handler return.
void tell_progress(const Run& run, const py::object& done, const py::object& of) {
  const auto steps = to_steps(done, "done"), total = of.is_none() ? 0 : to_steps(of, "of");
  live_of(run).progress(steps, total);
}

void add_to_log(const Run& run, const py::object& line) {
  const std::string text = py::bytes(py::str(line).attr("encode")("utf-8", "replace"));
  live_of(run).log(text);
}

bool keep_value(const Run& run, const py::object& name, const py::object& value, const py::object& timeout) {
  const std::string text(to_text(name, "name"));
  auto made = to_value(value, "value");
  const auto wait = to_millis(timeout, "timeout");
  return waiting<GilUntilWait>([&, job = live_of(run)]() mutable -> Result<bool> {
    const auto kept = job.keep(text, std::move(made), wait);
    if (kept || kept.error().code == Code::kTimeout) return kept.has_value();
    return fail(kept.error());
  });
}

std::string add_output(Run& run, const py::object& topic, const py::object& params, const py::object& payload,
                       const py::kwargs& options) {
  auto spec = to_spec(topic, params, payload, options);
  run.has_outputs = true;
  return take(live_of(run).add(std::move(spec))).hex();
}

py::list add_outputs(Run& run, const py::list& jobs) {
  std::vector<JobSpec> specs;
  for (const auto job : jobs) specs.push_back(to_spec(job, specs.size()));
  run.has_outputs = true;
  py::list ids;
  for (const JobId& id : take(live_of(run).add_many(std::move(specs)))) ids.append(id.hex());
  return ids;
}

std::string add_output_workflow(Run& run, const py::object& spec) {
  auto workflow = to_workflow(spec);
  run.has_outputs = true;
  return take(live_of(run).add_workflow(std::move(workflow))).hex();
}

py::object parts_of_run(const Run& run, const py::object& timeout) {
  return to_part_reader(live_of(run).part_reader(), timeout);
}

std::string publish_output(Run& run, const py::object& topic, const py::object& params, const py::object& payload,
                           const py::kwargs& options) {
  const auto event = to_durable(topic, params, payload, options);
  run.has_outputs = true;
  return take(live_of(run).publish(event)).hex();
}

py::object text_or_none(std::string_view text) { return text.empty() ? py::object(py::none()) : from_text(text); }

bool passes_start_check(const Run& run) {
  return run.live && peek_stop_reason(*run.live) != StopReason::kLost &&
         run.check.passes(runtime::mono_now());
}

py::object log_message(const Run& run, std::string_view outcome, double seconds) {
  return from_text(message_of({run.id, run.topic, run.attempt, outcome, seconds}));
}

py::object write_log_line(const Run& run, int descriptor, std::string_view outcome, double seconds) {
  return text_or_none(write_line(descriptor, {run.id, run.topic, run.attempt, outcome, seconds}));
}

std::string repr(const Run& run) {
  return "<headrace.RunningJob " + run.id.hex() + " '" + std::string(run.topic) + "' attempt " +
         std::to_string(run.attempt) + ">";
}

}  // namespace

py::object from_reason(StopReason reason) {
  if (reason != StopReason::kNone) return from_text(runtime::name_of(reason));
  return py::none();
}

StopReason peek_stop_reason(const RunningJob& job) { return runtime::state_of(job).stop_reason; }

RunningJobObject::RunningJobObject(RunningJob& job)
    : run_(new Run(job)), object_(py::cast(std::unique_ptr<Run>(run_))) {}

RunningJobObject::~RunningJobObject() {
  if (run_->deferred || !run_->live) return;
  run_->last_reason = peek_stop_reason(*run_->live);
  run_->live.reset();
}

bool RunningJobObject::may_begin() const { return passes_start_check(*run_); }

py::object to_running_job(const DeferredJob& job, const runtime::StartCheck& check) {
  RunningJob live = job.job();
  auto run = std::make_unique<Run>(live);
  run->deferred = job;
  run->check = check;
  return py::cast(std::move(run));
}

DeferredJob RunningJobObject::defer() const {
  return run_->deferred.emplace(live_of(*run_).defer());
}

void bind_running_job(py::module_& module) {
  module.def("_to_steps", to_steps);
  py::class_<Run>(module, "RunningJob", py::buffer_protocol())
      .def_buffer(buffer_of)
      .def_property_readonly("id", [](const Run& run) { return run.id.hex(); })
      .def_property_readonly("topic", [](const Run& run) { return from_text(run.topic); })
      .def_property_readonly("params", params_of)
      .def_property_readonly("headers", headers_of)
      .def_property_readonly("payload", payload_of)
      .def_property_readonly("attempt", [](const Run& run) { return run.attempt; })
      .def_property_readonly(
          "is_last_attempt",
          [](const Run& run) { return run.is_last_attempt; })
      .def_property_readonly("deliveries", [](const Run& run) { return run.deliveries; })
      .def_property_readonly(
          "stopping", [](const Run& run) { return !run.live || run.live->stopping(); })
      .def_property_readonly(
          "stop_reason",
          [](const Run& run) { return from_reason(run.live ? run.live->stop_reason() : run.last_reason); })
      .def_property_readonly(
          "_stop_reason",
          [](const Run& run) { return from_reason(run.live ? peek_stop_reason(*run.live) : run.last_reason); })
      .def("mark_complete", [](const Run& run) { live_of(run).mark_complete(); })
      .def("_may_have_left_work",
           [](const Run& run, bool has_result) {
             return run.live && runtime::state_of(*run.live).may_have_left_work(has_result);
           })
      .def("_may_begin", passes_start_check)
      .def("_log_message", log_message)
      .def("_write_log_line", write_log_line)
      .def_readonly("_has_outputs", &Run::has_outputs)
      .def("_on_stop", call_on_stop, py::arg("callback"))
      .def_property_readonly("added", [](const Run& run) { return from_time(run.added); })
      .def_property_readonly("key", [](const Run& run) { return text_or_none(run.key); })
      .def_property_readonly("last_error", [](const Run& run) { return text_or_none(run.last_error); })
      .def_property_readonly("kept", [](const Run& run) { return from_params(live_of(run).kept()); })
      .def("json", json_of)
      .def("progress", tell_progress, py::arg("done"), py::arg("of") = py::none())
      .def("log", add_to_log, py::arg("line"))
      .def("keep", keep_value, py::arg("name"), py::arg("value"), py::arg("timeout") = 5.0)
      .def("add", add_output, py::arg("topic"), py::arg("params") = py::none(), py::arg("payload") = py::bytes())
      .def("add_workflow", add_output_workflow, py::arg("workflow"))
      .def("parts", parts_of_run, py::arg("timeout") = 30.0)
      .def("_add_many", add_outputs, py::arg("jobs"))
      .def("publish", publish_output, py::arg("topic"), py::arg("params") = py::none(), py::arg("payload") = py::bytes())
      .def("__repr__", repr);
}

}  // namespace headrace::python
