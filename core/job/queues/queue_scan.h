// QueueScan: adds up the jobs of all queues by topic, for `queue list` and `queue show`.
//
// The cost is constant for each lane set, however many keys the lane set has. A scan of very many
// topics is spread over several turns. The statistics of different topics then come from slightly
// different moments. Owned by QueueStatistics. One thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/job/dispatch/dispatcher.h"

namespace headrace::job {

class QueueScan final {
 public:
  // The job that has waited longest. The job or its lane may be gone when the scan ends.
  struct Oldest {
    Place place{};
    LaneNumber lane = 0;
  };
  struct Sum {
    JobFigures figures;
    std::optional<Oldest> first, first_unconsumed;
  };

  // Only the queue named `detailed`, if any, is broken down by topic.
  explicit QueueScan(std::string detailed) : detailed_(std::move(detailed)) {}

  // Counts the next slice of lane sets. Returns true when all are counted.
  bool count_some(const Queues& queues, const Dispatcher& dispatcher,
                  std::size_t slice = Queues::kSlice);
  bool begun() const { return next_.has_value(); }

  const std::string& detailed() const { return detailed_; }
  Sum of(const Queue& queue) const;
  // Only the sum of the lane sets, without the totals. Null if the queue had no unfinished job.
  const Sum* counted(const Queue& queue) const;
  std::map<std::string, Sum, std::less<>> topics_of(const Queue& detailed) const;

 private:
  std::string detailed_;
  std::optional<LaneSetName> next_;
  std::map<QueueNumber, Sum> queues_;
  std::map<std::string, Sum, std::less<>> topics_;
};

}  // namespace headrace::job
