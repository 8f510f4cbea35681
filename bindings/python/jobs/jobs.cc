#include "bindings/python/jobs/jobs.h"

#include <string>
#include <vector>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/futures.h"
#include "bindings/python/jobs/workflows.h"
#include "core/call/job/job_options.h"
#include "nodes/control/try_calls.h"

namespace headrace::python {

namespace {

std::function<void(Result<JobHandle>)> handle_settler(const Promise& promise, Host& host) {
  return promise.settler<JobHandle>(
      [kept = host.for_handles()](const JobHandle& job) { return to_job_handle(*kept, job); });
}

std::vector<JobSpec> to_specs(const py::iterable& items) {
  std::vector<JobSpec> specs;
  for (const auto& item : items) specs.push_back(to_spec(item, specs.size()));
  return specs;
}

py::list to_job_handles(Host& host, const std::vector<JobHandle>& handles) {
  py::list list;
  for (const auto& handle : handles) list.append(to_job_handle(host, handle));
  return list;
}

py::object add(const JobsObject& self, const py::object& topic, const py::object& params,
               const py::object& payload, const py::object& timeout, const py::kwargs& options) {
  const auto target = self.host->target();
  auto spec = to_spec(topic, params, payload, options);
  const auto wait = to_deadline(timeout);
  return to_job_handle(*self.host, waiting([&] { return control::add(target, std::move(spec), wait); }));
}

py::object submit(const JobsObject& self, const py::object& topic, const py::object& params,
                  const py::object& payload, const py::kwargs& options) {
  auto jobs = self.host->jobs();
  auto spec = to_spec(topic, params, payload, options);
  const Promise promise(*self.host);
  auto settle = handle_settler(promise, *self.host);
  waiting([&] { return jobs.add_async(std::move(spec), std::move(settle)); });
  return promise.future();
}

py::object add_later(const JobsObject& self, const py::object& topic, const py::object& params,
                     const py::object& payload, const py::object& timeout, const py::kwargs& options) {
  const auto target = self.host->target();
  auto spec = to_spec(topic, params, payload, options);
  const auto wait = to_deadline(timeout);
  const Promise promise(*self.host);
  const auto settle = handle_settler(promise, *self.host);
  return promise.begin([&] { return control::try_add(target, std::move(spec), wait, settle); });
}

py::list add_many(const JobsObject& self, const py::iterable& items, const py::object& timeout) {
  const auto target = self.host->target();
  auto specs = to_specs(items);
  const auto wait = to_deadline(timeout);
  return to_job_handles(*self.host, waiting([&] { return control::add_many(target, std::move(specs), wait); }));
}

py::object add_many_later(const JobsObject& self, const py::iterable& items, const py::object& timeout) {
  const auto target = self.host->target();
  auto specs = to_specs(items);
  const auto wait = to_deadline(timeout);
  const Promise promise(*self.host);
  if (specs.empty()) {
    promise.future().attr("set_result")(py::list());
    return promise.future();
  }
  const auto settle = promise.settler<std::vector<JobHandle>>(
      [kept = self.host->for_handles()](const std::vector<JobHandle>& jobs) { return to_job_handles(*kept, jobs); });
  return promise.begin([&] { return control::try_add_many(target, std::move(specs), wait, settle); });
}

py::object get_job_later(const JobsObject& self, const py::object& id, const py::object& timeout) {
  return get_later(*self.host, to_job_id(id), timeout);
}

py::object get(const JobsObject& self, const py::object& id, const py::object& timeout) {
  const auto target = self.host->target();
  const auto job = to_job_id(id);
  const auto wait = to_deadline(timeout, Millis{5000});
  return to_job_info(waiting([&] { return ask(*target, call::GetJob{job}, wait); }));
}

}  // namespace

py::object get_later(Host& host, JobId id, py::handle timeout) {
  const auto target = host.target();
  const auto wait = to_deadline(timeout, Millis{5000});
  const Promise promise(host);
  const auto settle = promise.settler<JobInfo>(to_job_info);
  return promise.begin([&] { return control::try_get(*target, id, wait, settle); });
}

JobId to_job_id(py::handle object) { return take(parse_job_id(to_text(object, "id"))); }

void bind_jobs(py::module_& module) {
  const py::bytes nothing;
  py::class_<JobsObject> jobs(module, "Jobs");
  bind_job_options(module);
  bind_task_values(module);
  bind_job_control(jobs);
  bind_workflows(module, jobs);
  jobs.def("add", add, py::arg("topic"), py::arg("params") = py::none(),
           py::arg("payload") = nothing, py::kw_only(), py::arg("timeout") = 30.0)
      .def("submit", submit, py::arg("topic"), py::arg("params") = py::none(),
           py::arg("payload") = nothing)
      .def("add_many", add_many, py::arg("jobs"), py::arg("timeout") = 30.0)
      .def("_add_later", add_later, py::arg("topic"), py::arg("params") = py::none(),
           py::arg("payload") = nothing, py::kw_only(), py::arg("timeout") = 30.0)
      .def("_add_many_later", add_many_later, py::arg("jobs"), py::arg("timeout") = 30.0)
      .def("_get_later", get_job_later, py::arg("id"), py::arg("timeout") = 5.0)
      .def("get", get, py::arg("id"), py::arg("timeout") = 5.0);
}

}  // namespace headrace::python
