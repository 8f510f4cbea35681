// The state and statistics of job queues, from Queues::list() and Queues::show(). See
// docs/guides/queues.md and docs/reference/queues.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "headrace/job.h"

namespace headrace {

// A histogram of durations.
struct Timing {
  static constexpr std::size_t kBuckets = 336;  // Eight per power of two, up to 200 days.

  std::uint64_t count = 0;         // The number of durations.
  std::uint64_t total_micros = 0;  // Their sum, in microseconds.
  std::vector<std::uint64_t> buckets{};

  void add(Micros duration);
  void merge(const Timing& other);
  Micros mean() const;
  Micros percentile(double percent) const;  // `percent` is 0 to 100. Accurate to within 7%.
};

// Job statistics.
struct JobFigures {
  // The current state.
  std::uint64_t queued = 0, delayed = 0, active = 0;
  std::uint64_t unconsumed = 0;               // QUEUED jobs that no reachable node consumes.
  std::optional<Micros> oldest{};             // How long the oldest QUEUED job has waited.
  std::optional<Micros> oldest_unconsumed{};  // How long the oldest unconsumed job has waited.
  // Totals since each owner node started.
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;     // Failed attempts that were to be retried.
  std::uint64_t cancelled = 0;  // Jobs that finished in any state but SUCCEEDED.
  Timing wait{}, run{};         // Per attempt: from due to start, and from start to end.
  // Jobs that succeeded in the last hour, since each owner node started. It is 0 for a topic.
  std::uint64_t succeeded_last_hour = 0;
  // The two parts of `cancelled`.
  std::uint64_t failed_jobs = 0;  // Permanent failures: GIVEN_UP, ERROR or EXPIRED.
  std::uint64_t stopped = 0;      // Jobs that finished as STOPPED or DROPPED.
  // Jobs that failed permanently, are retained and have not been retried (JobFilter::failed).
  // This count survives a restart. It is 0 for a topic.
  std::uint64_t unhandled = 0;

  void merge(const JobFigures& other);
};

// The statistics of one topic or one owner node within a queue.
struct QueuePart {
  std::string name{};
  JobFigures figures{};
};

#pragma push_macro("slots")  // Qt defines this macro.
#undef slots

// A consumer that serves a queue.
struct QueueConsumer {
  NodeId node{};
  std::string name{};        // The name of the consumer's node.
  std::uint32_t number = 0;  // Identifies the consumer within its node.
  std::string topics{};      // The topic or wildcard pattern that it consumes.
  unsigned slots = 0;        // ConsumerOptions::parallel.
  bool barred = false;       // It may take no job of this queue. `reason` says why.
  Timing run{};              // The run times of its attempts.
  // The prefetch watermarks, and the jobs that the consumer holds and runs, over all of its queues.
  // All are 0 if its node did not answer.
  unsigned hwm = 0, lwm = 0, held = 0, running = 0;
  // The consumer's runs in this queue, since the consumer and each owner node started.
  std::uint64_t succeeded = 0, failed = 0;
  std::uint64_t failures_in_a_row = 0;  // Since its last success.
  std::string last_error{};             // Of its last failed run.
  // The consumer receives no jobs from this queue until then, because it has failed many jobs in a
  // row while other consumers succeeded. See ConsumerOptions::pause_when_failing.
  std::optional<WallTime> paused_until{};
  // Why the consumer gets no jobs of this queue: "drained", "suspended", "nodes", "queues", "limit"
  // or "isolation". Empty if it gets jobs.
  std::string reason{};
  std::string why{};  // The same reason as a clause, for people.

  unsigned slot_count() const { return slots; }  // For programs that use Qt.
};

#pragma pop_macro("slots")

struct QueueInfo {  // The settings and the figures of one queue.
  std::string name{};
  std::string type{};  // "unordered", "round_robin", "keyed" or "ordered".
  ParamSet options{};  // Only the options that were set explicitly.
  std::string why{};   // A sentence that explains why jobs are waiting. Empty if none are.
  JobFigures figures{};
  std::vector<QueuePart> owners{};
  // Only Queues::show() fills in `topics` and `consumers`. Beyond 1,000 topics per owner node
  // (limits::kQueueTopics), the rest are summed up as "(others)".
  std::vector<QueuePart> topics{};
  std::vector<QueueConsumer> consumers{};
  std::string home{};  // The name of the home node, if this is a cluster queue.
  // The consumers whose last run failed, including all paused consumers. Queues::list() fills in
  // this list too. Their `hwm`, `lwm`, `held` and `running` are 0.
  std::vector<QueueConsumer> failing{};
};

struct QueueReport {  // A list of queues, with their totals.
  std::vector<QueueInfo> queues{};
  JobFigures figures{};           // The totals over `queues`.
  std::vector<OwnerInfo> away{};  // Offline owners, whose jobs are missing from the statistics.
  std::vector<std::string> suspended_nodes{};  // See Queues::suspend_node().
};

// These return maps that are keyed by field name. Durations are in seconds, and a Timing becomes
// count, mean, p50, p90 and p99.
Value to_value(const QueueReport& report);
Value to_value(const std::vector<OwnerInfo>& owners);

}  // namespace headrace
