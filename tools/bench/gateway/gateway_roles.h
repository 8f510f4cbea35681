// The producer and the worker of `headrace bench gateway`. Each of them uses either HTTP or the
// native API, and the same code times both forms. All functions block, and throw on a failure.
#pragma once

#include <optional>

#include "tools/bench/gateway/http_link.h"
#include "tools/bench/jobs/jobs_roles.h"

namespace headrace::bench {

// One measurement with a new store. Make it before the roles are forked.
struct GatewayTrial {
  explicit GatewayTrial(std::uint64_t jobs) : count(jobs), starts(jobs) {}

  std::uint64_t count;
  bool confirm = false;  // See GatewayOptions.
  Starts starts;
  Shared<JobsBoard> board;
  std::optional<GatewayAccess> gateway;  // Unset for the native API.
};

// Runs jobs from the producer's signal until the process is ended.
void run_trial_worker(const GatewayTrial& trial);

// The producers. The first three return jobs per second, and the last two need the worker.
double time_single_adds(const GatewayTrial& trial);
double time_batched_adds(const GatewayTrial& trial);
double time_empty_jobs(const GatewayTrial& trial);
double time_job_starts(const GatewayTrial& trial);  // Returns the median in microseconds.

}  // namespace headrace::bench
