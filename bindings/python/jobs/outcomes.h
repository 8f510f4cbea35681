// Reads the outcomes of many jobs together, for the handles of tasks (headrace/_tasks).
//
// An outcome is the job's result, or the exception that JobHandle.result() would raise for the
// finished job. For a result above 16 KiB the outcome is Ellipsis, so that many outcomes need
// little memory. Call all functions with the GIL.
#pragma once

#include <pybind11/pybind11.h>

#include <atomic>
#include <cstdint>
#include <vector>

#include "headrace/node.h"

namespace headrace::python {

namespace py = pybind11;

py::object to_outcome(const JobInfo& finished);

// Asks for all jobs at once, and waits for the answers without the GIL, up to `timeout`. Returns
// the outcomes by the index of the job. A job is left out if it has not finished, or if its answer
// is late or an error. A job that does not exist has the outcome Ellipsis.
py::dict read_outcomes(CallTarget& target, const std::vector<JobId>& jobs, Millis timeout);

// Counts this process's calls that remove jobs. An outcome from before such a call may be outdated.
inline std::atomic<std::uint64_t> removal_calls{0};

}  // namespace headrace::python
