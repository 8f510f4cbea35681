// A job as people see it. Pure functions.
#pragma once

#include "core/job_store/record.h"

namespace headrace::job {

// Who looks, and when.
struct Viewpoint {
  NodeId owner;
  WallTime wall{};
  StoreTime time{};
};

JobState state_of(const Standing& job, const Viewpoint& from);
JobInfo to_info(const Job& job, const Viewpoint& from);
// As one of many: without what may be long.
JobInfo to_listed(const Job& job, const Viewpoint& from);

}  // namespace headrace::job
