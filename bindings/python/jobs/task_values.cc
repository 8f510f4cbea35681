// Encodes the large arguments of tasks, and applies a node's checks for headrace.testing.
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/workflows.h"
#include "core/base/reason.h"
#include "core/call/job/argument_limit.h"
#include "core/call/large_add.h"
#include "core/value/value_codec.h"
#include "nodes/handlers/run_updates.h"

namespace headrace::python {
namespace {

// An upper bound for the encoded size of a value in its stored form.
Py_ssize_t size_bound(PyObject* value, std::size_t depth) {
  Py_ssize_t bytes = 16;  // Any number or time, or the header of another value.
  if (PyUnicode_Check(value)) return bytes + 4 * PyUnicode_GET_LENGTH(value);
  if (PyBytes_Check(value)) return bytes + PyBytes_GET_SIZE(value);
  if (PyLong_Check(value) || value == Py_None || depth > limits::kValueDepth) return bytes;
  if (PyDict_Check(value)) {
    PyObject *key = nullptr, *item = nullptr;
    for (Py_ssize_t at = 0; PyDict_Next(value, &at, &key, &item) != 0;)
      bytes += size_bound(key, depth + 1) + size_bound(item, depth + 1);
  } else if (PyList_Check(value)) {
    for (Py_ssize_t i = 0; i < PyList_GET_SIZE(value); ++i)
      bytes += size_bound(PyList_GET_ITEM(value, i), depth + 1);
  } else if (!PyFloat_Check(value) && py::isinstance<Ext>(value)) {
    bytes += std::ssize(py::handle(value).cast<const Ext&>().data);
  }
  return bytes;
}

// Every enqueue calls this function, so the usual case converts nothing.
bool exceeds_params(py::handle params) {
  if (std::cmp_less_equal(size_bound(params.ptr(), 0), limits::kParamsBytes)) return false;
  const auto encoded = encode(to_params(params));
  return !encoded && encoded.error().reason == Reason::kParamsTooLarge;
}

void check_result_value(py::handle result) {
  take(encode(to_value(result, "result"), limits::kResultBytes));
}

void check_jobs_to_add(const py::list& jobs, bool is_client) {
  call::AddJobs add;
  for (const auto job : jobs) add.jobs.push_back(take(to_new_job(to_spec(job))));
  if (is_client) take(call::check_client_batch(add));
}

std::unique_ptr<runtime::RunUpdates> make_run_checks(py::handle kept) {
  auto job = std::make_shared<job::HeldJob>();
  job->terms.edit().notes.kept = take(encode(to_params(kept)));
  return std::make_unique<runtime::RunUpdates>(std::move(job), MonoTime{}, [] {});
}

// The updates of a run that belongs to no node. They apply every limit, and store nothing.
void bind_run_checks(py::module_& module) {
  using runtime::RunUpdates;
  py::class_<RunUpdates>(module, "_RunChecks")
      .def("add_many",
           [](RunUpdates& run, const py::list& jobs) {
             std::vector<JobSpec> specs;
             for (const auto job : jobs) specs.push_back(to_spec(job));
             take(run.add_many(std::move(specs)));
           })
      .def("add_workflow",
           [](RunUpdates& run, py::handle spec) { take(run.add_workflow(to_workflow(spec))); })
      .def("publish",
           [](RunUpdates& run, const py::object& topic, const py::object& params,
              const py::object& payload, const py::kwargs& options) {
             return take(run.publish(to_durable(topic, params, payload, options))).hex();
           })
      .def("keep", [](RunUpdates& run, py::handle name, py::handle value) {
        const auto kept =
            run.keep(ParamSet().set(std::string(to_text(name, "name")), to_value(value, "value")),
                     MonoTime{});
        if (!kept && kept.error().code != Code::kTimeout) raise(kept.error());
      });
}

}  // namespace

void bind_task_values(py::module_& module) {
  module.def("_exceeds_params", exceeds_params);
  module.def("_encode_arguments", [](py::handle params) {
    return from_bytes(take(encode(to_ordered_value(params, "params"), kArgumentBytes)));
  });
  module.def("_decode_arguments", [](py::handle bytes) {
    return from_value(take(decode_value(Buffer(bytes).view(), kArgumentBytes)));
  });
  module.def("_check_result", check_result_value);
  module.def("_check_jobs", check_jobs_to_add);
  bind_run_checks(module);
  module.def("_run_checks", make_run_checks);
}

}  // namespace headrace::python
