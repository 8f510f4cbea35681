#include "bindings/python/jobs.h"

#include <string>
#include <vector>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/futures.h"
#include "core/call/job_options.h"

namespace headrace::python {

namespace {

py::object add(const JobsObject& self, const py::object& topic, const py::object& params,
               const py::object& payload, const py::object& timeout, const py::kwargs& options) {
  auto& jobs = self.node->get().jobs();
  auto spec = to_spec(topic, params, payload, options);
  const auto wait = to_millis(timeout, "timeout");
  return to_job_handle(waiting([&] { return jobs.add(std::move(spec), wait); }));
}

py::object submit(const JobsObject& self, const py::object& topic, const py::object& params,
                  const py::object& payload, const py::kwargs& options) {
  auto& jobs = self.node->get().jobs();
  auto spec = to_spec(topic, params, payload, options);
  auto made = make_add_future();
  waiting([&] { return jobs.add_async(std::move(spec), std::move(made.settle)); });
  return made.future;
}

py::list add_many(const JobsObject& self, const py::iterable& items, const py::object& timeout) {
  auto& jobs = self.node->get().jobs();
  std::vector<JobSpec> specs;
  for (const auto& item : items) specs.push_back(to_spec(item, specs.size()));
  const auto wait = to_millis(timeout, "timeout");
  auto handles = waiting([&] { return jobs.add_many(std::move(specs), wait); });
  py::list list;
  for (auto& handle : handles) list.append(to_job_handle(std::move(handle)));
  return list;
}

py::object get(const JobsObject& self, const py::object& id, const py::object& timeout) {
  const auto& jobs = self.node->get().jobs();
  const auto job = to_job_id(id);
  const auto wait = to_millis(timeout, "timeout");
  return to_job_info(waiting([&] { return jobs.get(job, wait); }));
}

}  // namespace

JobId to_job_id(py::handle object) { return take(parse_job_id(to_text(object, "id"))); }

void bind_jobs(py::module_& module) {
  const py::bytes nothing;
  py::class_<JobsObject> jobs(module, "Jobs");
  bind_job_options(module);
  bind_job_control(jobs);
  jobs.def("add", add, py::arg("topic"), py::arg("params") = py::none(),
           py::arg("payload") = nothing, py::kw_only(), py::arg("timeout") = 30.0)
      .def("submit", submit, py::arg("topic"), py::arg("params") = py::none(),
           py::arg("payload") = nothing)
      .def("add_many", add_many, py::arg("jobs"), py::arg("timeout") = 30.0)
      .def("get", get, py::arg("id"), py::arg("timeout") = 5.0);
}

}  // namespace headrace::python
