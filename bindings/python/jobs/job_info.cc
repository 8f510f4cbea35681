// JobHandle and JobInfo.
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/futures.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/outcomes.h"
#include "core/base/reason.h"
#include "core/call/job/job_value.h"
#include "nodes/control/call_target.h"
#include "nodes/control/failing_jobs.h"
#include "nodes/control/job_failure.h"

namespace headrace::python {

namespace {

// The C++ handle is made anew for each call, so the object outlasts a client's connection.
struct HandleObject {
  JobHandle get() const { return {host->target(), id, level}; }

  std::shared_ptr<Host> host;
  JobId id;
  Level level;
  bool existed;
};

py::object time_or_none(const std::optional<WallTime>& time) {
  return time ? from_time(*time) : py::none();
}

py::object info_of(const HandleObject& object, const py::object& timeout) {
  const auto handle = object.get();
  const auto wait = to_millis(timeout, "timeout");
  return to_job_info(waiting([&] { return handle.info(wait); }));
}

void warn_of_failure(const HandleObject& object, const JobInfo& job) {
  control::warn_of_failure(*object.host->target(), job);
}

py::object failing_part_of(const HandleObject& object, const JobInfo& job) {
  const auto target = object.host->target();
  auto part = waiting([&] { return Result<std::optional<JobInfo>>(control::find_failing_part(target, job)); });
  return part ? to_job_info(std::move(*part)) : py::none();
}

py::object result_of(const HandleObject& object, const py::object& timeout) {
  const auto handle = object.get();
  const auto wait = to_millis_or_none(timeout, "timeout");
  return to_result(waiting([&] { return handle.wait(wait); }));
}

// Cancelling the future ends the wait, and the job goes on.
py::object future_of(const HandleObject& object) {
  const auto handle = object.get();
  const Promise promise(*object.host, Promise::Cancel::kAllowed);
  take(handle.wait_async(promise.settler<JobInfo>(to_result), promise.given_up()));
  return promise.future();
}

py::object outcome_future_of(const HandleObject& object) {
  const auto target = object.host->target();
  const Promise promise(*object.host, Promise::Cancel::kAllowed);
  const auto done = [settle = promise.settler<Result<JobInfo>>(to_outcome), stop = promise.given_up()](Result<JobInfo> job) {
    if (!stop.stop_requested()) settle(Result<Result<JobInfo>>(tl::in_place, std::move(job)));
  };
  take(target->wait_async(object.id, kSmallResultBytes, done, kNever, promise.given_up()));
  return promise.future();
}

// The next two functions ask with the limit 0, so that the store reads no result.
Result<void> without_result(const Result<JobInfo>& job) {
  if (job || job.error().reason == Reason::kResultTooLarge) return {};
  return fail(job.error());
}

void wait_for_end(const HandleObject& object, const py::object& timeout) {
  const auto target = object.host->target();
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return without_result(target->wait(object.id, 0, wait)); });
}

void check_stored(const HandleObject& object, const py::object& timeout) {
  const auto target = object.host->target();
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return without_result(ask(*target, call::GetJob{object.id, 0}, wait)); });
}

// Uses the node or the client of `object` for all jobs.
py::dict outcomes_of(const HandleObject& object, const py::list& handles, const py::object& timeout,
                     const OutcomePoll* poll) {
  const auto target = object.host->target();
  std::vector<JobId> jobs;
  for (const auto& handle : handles) jobs.push_back(handle.cast<const HandleObject&>().id);
  const auto wait = to_millis(timeout, "timeout");
  return (poll != nullptr ? *poll : OutcomePoll(wait)).read(*target, jobs, wait);
}

py::object stop_of(const HandleObject& object, const py::object& timeout, const py::object& kill_after) {
  return stop_job(*object.host, object.id, kill_after, to_millis(timeout, "timeout"));
}

py::object change_of(const HandleObject& object, const py::object& timeout,
                     const py::object& priority, const py::object& run_now) {
  return change_job(*object.host, object.id, priority, run_now, to_millis(timeout, "timeout"));
}

template <auto kFind>
py::object handle_of_copy(const HandleObject& object, const py::object& timeout) {
  const auto handle = object.get();
  const auto wait = to_millis(timeout, "timeout");
  return to_job_handle(*object.host, waiting([&] { return (handle.*kFind)(wait); }));
}

py::object workflow_counts_of(const HandleObject& object, const py::object& timeout) {
  const auto handle = object.get();
  const auto wait = to_millis(timeout, "timeout");
  const auto counts = waiting([&] { return handle.workflow_counts(wait); });
  py::dict states;
  for (const auto& [state, count] : counts.by_state) states[from_text(to_string(state))] = count;
  return reports().attr("workflow_counts")(states, from_value(headrace::to_value(counts.away)));
}

py::object info_later(const HandleObject& object, const py::object& timeout) {
  return get_later(*object.host, object.id, timeout);
}

void bind_handle(py::module_& module) {
  py::class_<HandleObject>(module, "JobHandle")
      .def_property_readonly("id", [](const HandleObject& job) { return job.id.hex(); })
      .def_property_readonly(
          "level",
          [](const HandleObject& job) { return std::string(to_string(job.level)); })
      .def_property_readonly("existed", [](const HandleObject& job) { return job.existed; })
      .def("info", info_of, py::arg("timeout") = 5.0)
      .def("result", result_of, py::arg("timeout") = py::none())
      .def("future", future_of)
      .def("stop", stop_of, py::arg("timeout") = 30.0, py::kw_only(), py::arg("kill_after") = py::none())
      .def("change", change_of, py::arg("timeout") = 30.0, py::kw_only(),
           py::arg("priority") = py::none(), py::arg("run_now") = false)
      .def("retry", handle_of_copy<&JobHandle::retry>, py::arg("timeout") = 30.0)
      .def("latest", handle_of_copy<&JobHandle::latest>, py::arg("timeout") = 30.0)
      .def("workflow_counts", workflow_counts_of, py::arg("timeout") = 30.0)
      .def("_info_later", info_later, py::arg("timeout") = 5.0)
      .def("_warn_of_failure", warn_of_failure)
      .def("_failing_part", failing_part_of)
      .def("_outcome_future", outcome_future_of)
      .def("_wait", wait_for_end, py::arg("timeout"))
      .def("_check_stored", check_stored, py::arg("timeout"))
      .def("_outcomes", outcomes_of, py::arg("handles"), py::arg("timeout"), py::arg("poll") = py::none())
      .def("__repr__", [](const HandleObject& job) {
        return "<headrace.JobHandle " + job.id.hex() + " " +
               std::string(to_string(job.level)) + ">";
      });
}

py::object progress_of(const JobInfo& job) {
  if (!job.progress) return py::none();
  const JobProgress& at = *job.progress;
  return reports().attr("Progress")(at.done, at.total > 0 ? py::cast(at.total) : py::none(), time_or_none(at.eta));
}

py::object part_counts_of(const JobInfo& job) {
  if (!job.parts) return py::none();
  return reports().attr("JobParts")(job.parts->total, job.parts->succeeded, job.parts->unsuccessful);
}

py::object deliveries_of(const JobInfo& job) {
  const auto text_or_none = [](const std::string& text) { return text.empty() ? py::object(py::none()) : py::object(from_text(text)); };
  py::list deliveries;
  for (const JobDelivery& one : job.delivery_log) {
    deliveries.append(reports().attr("JobDelivery")(one.node.hex(), text_or_none(one.worker), from_time(one.started),
                                                    time_or_none(one.ended), std::string(to_string(one.outcome)),
                                                    text_or_none(one.error), one.counted()));
  }
  return deliveries;
}

using Getter = py::object (*)(const JobInfo&);

// The getter of an attribute whose form differs from its value in to_dict(). Null for the others.
Getter special_getter(std::string_view name) {
  if (name == "max_attempts") return [](const JobInfo& job) -> py::object { return py::int_(job.max_attempts); };
  if (name == "error") return [](const JobInfo& job) -> py::object { return from_text(job.error); };
  if (name == "traceback") return [](const JobInfo& job) -> py::object { return from_text(job.traceback); };
  // A result may be large, so it is not copied into a Value first.
  if (name == "result") return [](const JobInfo& job) -> py::object { return job.result ? from_value(*job.result) : py::none(); };
  if (name == "delivery_log") return deliveries_of;
  if (name == "parts") return part_counts_of;
  return name == "progress" ? progress_of : nullptr;
}

py::dict info_to_dict(const JobInfo& job) {
  py::dict dict;
  for (const auto& [name, value] : headrace::to_value(job)) dict[from_text(name)] = from_value(value);
  return dict;
}

}  // namespace

py::object to_job_handle(Host& host, const JobHandle& handle, bool existed) {
  return py::cast(HandleObject{host.for_handles(), handle.id(), handle.level(), existed || handle.existed()});
}

py::object to_job_info(JobInfo info) {
  return py::cast(std::make_unique<JobInfo>(std::move(info)));
}

py::object to_result(const JobInfo& ended) {
  if (ended.state != JobState::kSucceeded) raise(to_exception(ended));
  return ended.result ? from_value(*ended.result) : py::none();
}

void bind_job_info(py::module_& module) {
  py::class_<OutcomePoll>(module, "_OutcomePoll");  // NOLINT(bugprone-unused-raii)
  module.def("_outcome_poll", [] { return OutcomePoll(Millis{30'000}); });
  bind_handle(module);
  module.def("_removal_calls", [] { return removal_calls.load(); });
  py::class_<JobInfo> info(module, "JobInfo");
  for (const JobField& field : job_fields()) {
    info.def_property_readonly(
        std::string(field.name).c_str(),
        [&field, special = special_getter(field.name)](const JobInfo& job) {
          return special != nullptr ? special(job) : from_value(field.of(job));
        });
  }
  info.def("to_dict", info_to_dict)
      .def("_describe_unfinished", [](const JobInfo& job) { return from_text(describe_unfinished(job)); })
      .def("__repr__", [](const JobInfo& job) {
        return "<headrace.JobInfo " + job.id.hex() + " '" + job.topic + "' " +
               std::string(to_string(job.state)) + ">";
      });
}

}  // namespace headrace::python
