// HealthMonitor: counts how each consumer's runs end, and pauses a consumer that fails while others
// succeed. worker_health.h states the rule. Until there is such evidence, a consumer that fails at
// once is slowed down, as slowdown.h describes.
#pragma once

#include "core/job/owner/lifecycle/job_requeuer.h"

namespace headrace::job {

class HealthMonitor final {
 public:
  HealthMonitor(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ConsumerNodes& nodes,
                JobRequeuer& requeuer)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        nodes_(nodes),
        requeuer_(requeuer) {}

  // `failed_at`: the node where the job's previous run has failed, if any has.
  void count_outcome(Turn& turn, Window& window, const Job& job, const wire::JobDone& done,
                     const std::optional<NodeId>& failed_at);
  // Ends the pauses of the node's consumers, and returns their number.
  std::size_t resume_workers(Turn& turn, const NodeId& node);
  void tick(Turn& turn);
  MonoTime next_timer() const { return next_resume_; }

  // Empty unless pauses leave the lane set without a consumer.
  std::string why_all_paused(const LaneSet& lane_set) const;

  void invariants() const;

 private:
  void witness_success(Turn& turn, const Window& well, const Job& job, std::uint64_t run,
                       const std::optional<NodeId>& failed_at);
  void pause_worker(Turn& turn, Window& window);
  void slow_worker(Turn& turn, Window& window, const Job& job, const wire::JobDone& done);
  void recall_from(Turn& turn, Window& window);
  void announce_resume(Turn& turn, Window& window, const char* why);
  std::string why_paused(const Window& window) const;
  std::string how_to_resume(const Window& window) const;

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ConsumerNodes& nodes_;
  JobRequeuer& requeuer_;
  std::set<WindowKey> failing_;  // The consumers that may be paused, and some that have recovered.
  MonoTime next_resume_ = kNever;
};

}  // namespace headrace::job
