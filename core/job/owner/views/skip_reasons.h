// SkipReasons: says why an owner sends a consumer no jobs, and why a topic has no consumer.
//
// Each answer has a word for programs and a clause for people, so nobody needs to parse a text.
#pragma once

#include <string>
#include <string_view>

#include "core/job/owner/tables/active_jobs.h"
#include "core/job/owner/tables/consumer_nodes.h"

namespace headrace::job {

struct Skip {
  std::string_view reason{};  // See QueueConsumer::reason. Empty if there is no reason.
  std::string why{};
  std::string subject{};  // The drained host, or the name or ID of the suspended node.
};

class SkipReasons final {
 public:
  SkipReasons(const Dispatcher& dispatcher, const ConsumerNodes& nodes, ActiveJobs& active)
      : dispatcher_(dispatcher), nodes_(nodes), active_(active) {}

  Skip of(const Window& window) const;
  // For a topic whose jobs no consumer may take.
  Skip of_unconsumed(const LaneSet& topic) const;
  // These two are empty if neither `--limit` nor an isolated job explains the wait.
  std::string why_at_limit(const LaneSet& topic) const;
  std::string why_busy(const LaneSet& topic) const;

 private:
  Skip of_barred(const Window& window) const;
  std::string why_isolated(const Window& window) const;
  bool has_limit(const Window& window) const;

  const Dispatcher& dispatcher_;
  const ConsumerNodes& nodes_;
  ActiveJobs& active_;
};

}  // namespace headrace::job
