// Converts a stored job into the JobInfo that users see. Pure functions.
#pragma once

#include "core/call/job/job_query.h"
#include "core/job_store/history.h"

namespace headrace::job {

// The owner that describes a job, its clocks, and its queues.
struct ViewContext {
  NodeId owner;
  WallTime wall{};
  StoreTime time{};
  QueueTablePtr queues;
};

JobState state_of(const Standing& job, const ViewContext& from);
std::string_view queue_of(const Job& job, const ViewContext& from);
inline NodeId adder_of(const Job& job, const ViewContext& from) {
  return job.adder.node.is_zero() ? from.owner : job.adder.node;
}
// The job's own limit, or else that of its task, or else that of its queue.
std::uint32_t max_attempts_of(const Job& job, const QueueSpec& queue, const TaskTable& tasks);
JobInfo to_info(const Job& job, const ViewContext& from);
// Describes a job for a list, without the parts that may be long.
JobInfo to_listed(const Job& job, const ViewContext& from, JobQuery::Detail detail);

// The bytes that `detail` adds to a brief row. A list is cut at kDetailBytes, and its
// caller then asks for the rest.
std::size_t detail_bytes(const Job& job, JobQuery::Detail detail);
inline constexpr std::size_t kDetailBytes = 1 << 20;

}  // namespace headrace::job
