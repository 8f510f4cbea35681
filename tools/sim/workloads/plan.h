// JobPlan: a job as a simulated program adds it, and what its handler will do. Known by its tag,
// which travels in the parameters, so that a job is recognised wherever it turns up.
#pragma once

#include <cstdint>
#include <optional>

#include "core/call/job/new_job.h"
#include "headrace/job.h"

namespace headrace::sim {

using Tag = std::uint32_t;  // from 1

struct JobPlan {
  Tag tag = 0;
  std::string topic;
  std::optional<JobId> id{};
  std::uint8_t priority = 4;
  Level level = Level::kDisk;
  std::size_t payload_bytes = 0;
  unsigned max_attempts = 10;
  Millis not_before{0};  // after it was added
  Millis expires{0};     // likewise
  std::string key{}, unique{};
  // The handler: so many attempts fail, then it ends so.
  unsigned fails = 0;
  JobEnd::Kind end = JobEnd::Kind::kOk;
  Nanos run_time{Millis{1}};
  std::size_t result_bytes = 0;
  bool poison = false;  // it ends its process
  bool runs_nowhere = false;  // no worker has its program
  bool notes = false;
  bool hangs = false;  // its first run ends only when it is told to stop, or the faults are over
  bool repeats = false;  // stands for all jobs of a schedule, or for all copies of a workflow's job

  // Any other unique key ends with its job.
  bool has_window() const { return !unique.starts_with("open"); }
  // So many of its first runs hand it back of their own accord.
  unsigned hand_backs() const { return tag % 13 == 5 && !repeats ? 2 : 0; }
};

Bytes params_of(Tag tag);
Tag tag_of(BytesView params);  // 0 if there is none
Bytes payload_of(const JobPlan& plan);
Bytes result_of(const JobPlan& plan);  // No two parts of a result are alike.
NewJob new_job(const JobPlan& plan, WallTime now);

}  // namespace headrace::sim
