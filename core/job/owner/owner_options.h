// The options of a JobOwner.
#pragma once

#include "core/job_store/retention.h"

namespace headrace::job {

struct OwnerOptions {
  Retention retention{};
  std::size_t bytes_at_hand = 20 << 20;  // For each of the two caches of ReadAhead.
  std::size_t timers = 100'000;          // For delayed jobs, on each clock. One takes 64 bytes.
  bool early_dispatch = true;            // See JobSender::may_send_early.
  std::size_t slice_jobs = 1'024;        // AddStager writes so many in a turn.
};

}  // namespace headrace::job
