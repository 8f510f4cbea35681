// The class _JobInbox, which carries jobs from a node's threads to an asyncio loop.
//
// The node's threads never take the GIL for these jobs. They append to the inbox and make a file
// descriptor readable, so one wake-up of the loop delivers every job that has arrived meanwhile.
// headrace/aio/_consumers.py is the only user.
#pragma once

#include <pybind11/pybind11.h>

#include <functional>

#include "headrace/jobs.h"

namespace headrace::python {

void bind_job_inbox(pybind11::module_& module);

// Returns a handler that defers each job and puts it into `inbox`, marked with `tag`.
std::function<JobOutcome(RunningJob&)> inbox_handler(pybind11::handle inbox, int tag);

}  // namespace headrace::python
