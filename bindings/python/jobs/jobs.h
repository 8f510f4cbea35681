// The classes Jobs, JobHandle and JobInfo.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/host.h"
#include "headrace/node.h"

namespace headrace::python {

namespace py = pybind11;

// node.jobs
struct JobsObject {
  std::shared_ptr<Host> host;
};

void bind_jobs(py::module_& module);
void bind_task_values(py::module_& module);
void bind_job_options(py::module_& module);  // the table of options, for the package
void bind_job_info(py::module_& module);  // JobHandle and JobInfo
py::object to_job_handle(Host& host, const JobHandle& handle, bool existed = false);  // or as the handle says
// Returns a future of the job's JobInfo, or None if too many calls are in progress.
py::object get_later(Host& host, JobId id, py::handle timeout);
py::object to_job_info(JobInfo info);
py::object to_result(const JobInfo& ended);  // raises JobFailed

py::object stop_job(Host& host, JobId id, py::handle kill_after, Millis wait);
py::object change_job(Host& host, JobId id, py::handle priority, py::handle run_now, Millis wait);

JobId to_job_id(py::handle object);
std::vector<std::string> one_or_many(py::handle texts, const char* what);
JobSpec to_spec(py::handle topic, py::handle params, py::handle payload, const py::dict& options);
JobSpec to_spec(py::handle item);  // A dict of the arguments of add().
JobSpec to_spec(py::handle item, std::size_t index);  // The same, for a job of add_many().

void bind_job_control(py::class_<JobsObject>& jobs);
py::module_ reports();  // headrace/_reports.py
py::object to_tally(const JobTally& tally);

}  // namespace headrace::python
