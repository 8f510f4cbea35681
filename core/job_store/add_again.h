// Turns a stored job into a job that can be added again. A pure function.
#pragma once

#include "core/call/job/new_job.h"
#include "core/job_store/record.h"

namespace headrace::job {

// Has the contents and the options of `job`, but no ID, and no delay from the first add.
inline NewJob to_add_again(const Job& job) {
  NewJob again{.topic = job.topic,
               .priority = job.priority,
               .level = job.level,
               .params = job.params,
               .payload = job.payload,
               .extras = job.extras,
               .fixed_priority = true,
               .fixed_attempts = job.max_attempts != 0};
  if (again.fixed_attempts) again.max_attempts = job.max_attempts;
  if (again.extras) again.extras.edit().delay = {};
  return again;
}

}  // namespace headrace::job
