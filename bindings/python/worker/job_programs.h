// Tracks which programs a child of `headrace worker` has started for its unfinished jobs.
//
// Each job that begins gives the process the next mark (transport/system/descendants.h). A kill
// therefore spares a daemon that an earlier job has left behind.
#pragma once

#include <pybind11/pybind11.h>

#include <cstdint>

namespace headrace::python {

// Both functions need the GIL, and have no effect outside a worker's child.
std::uint64_t begin_job_programs();
// The programs of a job that was told to stop are still included in a later kill.
void end_job_programs(std::uint64_t mark, bool was_stopping);

// Kills this child, its process group, and the programs of its unfinished jobs. Needs no GIL.
void kill_own_process();

void bind_job_programs(pybind11::module_& module);

}  // namespace headrace::python
