// JobHandle and JobInfo.
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/futures.h"
#include "bindings/python/jobs.h"

namespace headrace::python {

namespace {

// In a child made by fork the C++ handle is the parent's: neither used nor freed.
struct HandleObject {
  HandleObject(JobHandle job, bool was_there)
      : forked(forks()), existed(was_there || job.existed()), handle(std::make_unique<JobHandle>(std::move(job))) {}
  ~HandleObject() {
    if (forked != forks()) static_cast<void>(handle.release());
  }
  HandleObject(const HandleObject&) = delete;
  HandleObject& operator=(const HandleObject&) = delete;

  const JobHandle& get() const {
    if (forked != forks()) raise_forked();
    return *handle;
  }

  unsigned forked;
  bool existed;
  std::unique_ptr<JobHandle> handle;
};

py::object time_or_none(const std::optional<WallTime>& time) {
  return time ? from_time(*time) : py::none();
}

py::object info_of(const HandleObject& object, const py::object& timeout) {
  const auto& handle = object.get();
  const auto wait = to_millis(timeout, "timeout");
  return to_job_info(waiting([&] { return handle.info(wait); }));
}

py::object result_of(const HandleObject& object, const py::object& timeout) {
  const auto& handle = object.get();
  const auto wait = to_millis_or_none(timeout, "timeout");
  return to_result(waiting([&] { return handle.wait(wait); }));
}

void bind_handle(py::module_& module) {
  py::class_<HandleObject>(module, "JobHandle")
      .def_property_readonly("id", [](const HandleObject& job) { return job.handle->id().hex(); })
      .def_property_readonly(
          "level",
          [](const HandleObject& job) { return std::string(to_string(job.handle->level())); })
      .def_property_readonly("existed", [](const HandleObject& job) { return job.existed; })
      .def("info", info_of, py::arg("timeout") = 5.0)
      .def("result", result_of, py::arg("timeout") = py::none())
      .def("future", [](const HandleObject& object) { return result_future(object.get()); })
      .def("__repr__", [](const HandleObject& job) {
        return "<headrace.JobHandle " + job.handle->id().hex() + " " +
               std::string(to_string(job.handle->level())) + ">";
      });
}

py::object shown_as(const std::string& text) { return text.empty() ? py::object(py::none()) : from_text(text); }
py::object shown_as(const ParamSet& params) { return from_params(params); }
py::object shown_as(WallTime time) { return from_time(time); }

template <typename Tag>
py::object shown_as(const Id128<Tag>& id) {
  return from_text(id.hex());
}

py::object shown_as(const std::vector<std::string>& texts) {
  py::list list;
  for (const auto& text : texts) list.append(from_text(text));
  return list;
}

py::object shown_as(const JobProgress& at) {
  return reports().attr("Progress")(at.done, at.total > 0 ? py::cast(at.total) : py::none(), time_or_none(at.eta));
}

template <typename T>
py::object shown_as(const std::optional<T>& value) {
  return value ? shown_as(*value) : py::none();
}

template <auto kField>
py::object field(const JobInfo& job) {
  return shown_as(job.*kField);
}

}  // namespace

py::object to_job_handle(JobHandle handle, bool existed) {
  return py::cast(std::make_unique<HandleObject>(std::move(handle), existed));
}

py::object to_job_info(JobInfo info) {
  return py::cast(std::make_unique<JobInfo>(std::move(info)));
}

py::object to_result(const JobInfo& ended) {
  if (ended.state != JobState::kSucceeded) raise(to_exception(ended));
  return ended.result ? from_value(*ended.result) : py::none();
}

void bind_job_info(py::module_& module) {
  bind_handle(module);
  py::class_<JobInfo>(module, "JobInfo")
      .def_property_readonly("id", [](const JobInfo& job) { return job.id.hex(); })
      .def_property_readonly("topic", [](const JobInfo& job) { return from_text(job.topic); })
      .def_property_readonly("queue", [](const JobInfo& job) { return from_text(job.queue); })
      .def_property_readonly("state", [](const JobInfo& job) { return to_string(job.state); })
      .def_property_readonly("level", [](const JobInfo& job) { return to_string(job.level); })
      .def_readonly("priority", &JobInfo::priority)
      .def_readonly("attempt", &JobInfo::attempt)
      .def_readonly("max_attempts", &JobInfo::max_attempts)
      .def_readonly("deliveries", &JobInfo::deliveries)
      .def_property_readonly("owner", [](const JobInfo& job) { return job.owner.hex(); })
      .def_property_readonly("consumer",
                             [](const JobInfo& job) -> py::object {
                               if (!job.consumer) return py::none();
                               return from_text(job.consumer->hex());
                             })
      .def_property_readonly("added", [](const JobInfo& job) { return from_time(job.added); })
      .def_property_readonly("not_before",
                             [](const JobInfo& job) { return time_or_none(job.not_before); })
      .def_property_readonly("started",
                             [](const JobInfo& job) { return time_or_none(job.started); })
      .def_property_readonly("finished",
                             [](const JobInfo& job) { return time_or_none(job.finished); })
      .def_property_readonly(
          "result",
          [](const JobInfo& job) { return job.result ? from_value(*job.result) : py::none(); })
      .def_property_readonly("error", [](const JobInfo& job) { return from_text(job.error); })
      .def_property_readonly("errors", field<&JobInfo::errors>)
      .def_property_readonly("added_by", field<&JobInfo::added_by>)
      .def_property_readonly("params", field<&JobInfo::params>)
      .def_property_readonly("key", field<&JobInfo::key>)
      .def_property_readonly("unique", field<&JobInfo::unique>)
      .def_property_readonly("title", field<&JobInfo::title>)
      .def_property_readonly("tags", field<&JobInfo::tags>)
      .def_property_readonly("expires", field<&JobInfo::expires>)
      .def_property_readonly("progress", field<&JobInfo::progress>)
      .def_property_readonly("log", field<&JobInfo::log>)
      .def_property_readonly("kept", field<&JobInfo::kept>)
      .def_property_readonly("retry_of", field<&JobInfo::retry_of>)
      .def_property_readonly("retried_as", field<&JobInfo::retried_as>)
      .def_property_readonly("why", field<&JobInfo::why>)
      .def_readonly("by_client", &JobInfo::by_client)
      .def_readonly("payload_bytes", &JobInfo::payload_bytes)
      .def_readonly("log_dropped", &JobInfo::log_dropped)
      .def_readonly("probation", &JobInfo::probation)
      .def_readonly("crashes", &JobInfo::crashes)
      .def_readonly("stopping", &JobInfo::stopping)
      .def_property_readonly("traceback", [](const JobInfo& job) { return from_text(job.traceback); })
      .def("__repr__", [](const JobInfo& job) {
        return "<headrace.JobInfo " + job.id.hex() + " '" + job.topic + "' " +
               std::string(to_string(job.state)) + ">";
      });
}

}  // namespace headrace::python
