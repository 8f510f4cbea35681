// Waits for a job that no owner has yet. The caller's thread asks again and again, because no node
// knows beforehand which owner will get the job.
#pragma once

#include <functional>

#include "headrace/job.h"

namespace headrace::control {

// `get` looks for the job once, within the time that it is given. Fails with kNotFound after
// `timeout`.
Result<JobInfo> await_arrival(const std::function<Result<JobInfo>(Millis)>& get, Millis timeout);

}  // namespace headrace::control
