// What can be chosen of an owner of jobs.
#pragma once

#include "core/job_store/retention.h"

namespace headrace::job {

struct OwnerOptions {
  Retention retention{};
  std::size_t bytes_at_hand = 20 << 20;  // of jobs just added, and as much of those read ahead
  std::size_t timers = 100'000;          // of delayed jobs, by each clock: 64 bytes each
  bool early_dispatch = true;            // see job_dispatch.cc
};

}  // namespace headrace::job
