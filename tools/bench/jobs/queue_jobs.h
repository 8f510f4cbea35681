// The rate of jobs in a queue that uses a feature, such as an order, a limit or deduplication keys.
// The producer adds the jobs in batches while the workers run them.
//
// Blocks until the measurement has ended. Call it from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "headrace/params.h"
#include "tools/bench/jobs/jobs.h"

namespace headrace::bench {

struct QueueJobsOptions {
  JobsOptions jobs{.workers = 1, .parallel = 4};  // `window`, `starts` and `standing` are not used.
  ParamSet queue{};                               // The queue's options, as text.
  std::uint64_t keys = 0;                         // Ordering keys, which the jobs get in turn.
  bool unique = false;                            // Each job has a deduplication key of its own.
  std::uint32_t batch = 500;                      // Jobs in each add_many().
  Millis time{15'000};                            // The measurement ends then, even if jobs remain.
  bool traceparent = false;                       // Each job has this header.
  bool tag = false;                               // Each job has one of five tags.
};

struct QueueJobsResult {
  // From the first add to the last outcome. If the time ran out, the jobs that had started count.
  double both_per_s = 0;
  std::uint64_t ran = 0;
  std::uint64_t repeated = 0;  // Runs of a job that had already run.
};

// kInvalid says which option is wrong. Keys make the queue keyed, unless it has another type.
Result<QueueJobsOptions> checked(QueueJobsOptions options);
// Fails if no job runs, or if a job starts before an earlier job of its order.
Result<QueueJobsResult> measure_queue_jobs(const QueueJobsOptions& options,
                                           const Progress& progress);
nlohmann::json to_json(const QueueJobsOptions& options, const QueueJobsResult& result);

}  // namespace headrace::bench
