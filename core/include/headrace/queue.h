// How the queues of a cluster stand. docs/guides/queues.md says what a queue is, and lists its options.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "headrace/job.h"

namespace headrace {

// Durations, by how often each came.
struct Timing {
  static constexpr std::size_t kBuckets = 336;  // eight for each power of two, up to 200 days

  std::uint64_t count = 0;
  std::uint64_t total_micros = 0;
  std::vector<std::uint64_t> buckets{};

  void add(Micros duration);
  void merge(const Timing& other);
  Micros mean() const;
  Micros percentile(double percent) const;  // within 7 %
};

struct JobFigures {
  // Now.
  std::uint64_t queued = 0, delayed = 0, active = 0;
  std::uint64_t unconsumed = 0;               // of the queued: no node that is there takes them
  std::optional<Micros> oldest{};             // for how long the first of the queued has waited
  std::optional<Micros> oldest_unconsumed{};  // likewise
  // Since their owners started.
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;     // attempts that were to be followed by another
  std::uint64_t cancelled = 0;  // jobs that ended in any other state
  Timing wait{}, run{};  // of attempts: from their time until they began, and on to their end

  void merge(const JobFigures& other);
};

// A part of a queue: a topic's, or an owner's.
struct QueuePart {
  std::string name{};
  JobFigures figures{};
};

struct QueueConsumer {
  NodeId node{};
  std::string name{};        // of the node
  std::uint32_t number = 0;  // there
  std::string topics{};
  unsigned slots = 0;
  bool barred = false;  // its node is suspended, or not among the queue's `nodes`
  Timing run{};
  // Over all of its queues, as its node tells; all 0 if that did not answer.
  unsigned hwm = 0, lwm = 0, held = 0, running = 0;
};

struct QueueInfo {
  std::string name{};
  std::string type{};
  ParamSet options{};  // those that were set
  std::string why{};   // its jobs wait, in a sentence; empty if none do
  JobFigures figures{};
  std::vector<QueuePart> owners{};
  // These two not in a list.
  std::vector<QueuePart> topics{};  // beyond limits::kQueueTopics of an owner: as "(others)"
  std::vector<QueueConsumer> consumers{};
  std::string home{};  // the name of that node, if its scope is the cluster
};

struct QueueReport {
  std::vector<QueueInfo> queues{};
  JobFigures figures{};           // of them all
  std::vector<OwnerInfo> away{};  // whose jobs are missing in these figures
  std::vector<std::string> suspended_nodes{};
};

// With the names of their fields; durations as seconds, a Timing as count, mean, p50, p90 and p99.
Value to_value(const QueueReport& report);
Value to_value(const std::vector<OwnerInfo>& owners);

}  // namespace headrace
