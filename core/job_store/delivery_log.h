// The stored record of a job's deliveries. It shares a row with the job's errors.
//
// The log omits two things that the job's record already holds. An active or successful delivery
// has no entry, so a job that succeeds at its first delivery has no log. The error of a failed or
// rerouted delivery is only in Job::errors, which gets one error for each such entry. to_info()
// puts these parts together.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "headrace/job.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {

static_assert(limits::kLoggedDeliveries <= limits::kErrorsKept, "Each entry keeps its error.");

struct DeliveryLog {
  std::vector<JobDelivery> entries{};  // Oldest first.
  std::uint64_t dropped = 0;

  void add(JobDelivery delivery) {
    entries.push_back(std::move(delivery));
    if (entries.size() <= limits::kLoggedDeliveries) return;
    entries.erase(entries.begin());
    ++dropped;
  }

  std::size_t bytes() const {
    auto all = sizeof *this;
    for (const auto& entry : entries)
      all += sizeof entry + entry.worker.size() + entry.error.size();
    return all;
  }
};

}  // namespace headrace::job
