// Measures a Celery chord on Redis, with the tasks and the sizes of measure_task_workflow().
//
// Blocks. Call from a process that has no threads (see Crew).
#pragma once

#include "tools/bench/jobs/tasks_python.h"

namespace headrace::bench {

// Returns the seconds from building the chord to its result. Starts a Redis server of its own.
Result<double> measure_celery_chord(const TasksOptions& options);

}  // namespace headrace::bench
