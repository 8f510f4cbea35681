// Warns of a handler that has seen RunningJob::stopping() and then reports success. Such a handler
// has usually left work undone, which nobody will repeat. Any thread.
#pragma once

#include "nodes/handlers/consumer_entry.h"

namespace headrace::runtime {

// `end` is the successful end of a run that has seen its stop, with the run's outputs.
void warn_of_early_success(const RunningJobState& run, const JobEnd& end);

}  // namespace headrace::runtime
