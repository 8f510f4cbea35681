// Workflows: converts a headrace.WorkflowSpec, and gives Python the outcomes of a job's parts.
// Call all functions with the GIL.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/jobs/jobs.h"
#include "headrace/part_reader.h"
#include "headrace/workflow.h"

namespace headrace::python {

bool is_workflow(py::handle object);
// Raises Invalid as soon as the workflow passes a limit, so a cycle or a huge tree does no harm.
Workflow to_workflow(py::handle object);

// Returns a headrace.PartReader, which keeps `host` alive. A running job passes no host.
py::object to_part_reader(PartReader reader, const py::object& timeout,
                          std::shared_ptr<Host> host = nullptr);

void bind_workflows(py::module_& module, py::class_<JobsObject>& jobs);

}  // namespace headrace::python
