// QueueInspector: finds out whether a topic has due jobs at an owner, and whether their wait has an
// excuse. docs/reference/status.md states the rule.
//
// It looks at no job in a lane, and at most once at the running jobs. JobOwner::inspector() makes
// an inspector, which is valid until the owner's jobs change.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/job/owner/workers/reachability_monitor.h"

namespace headrace::job {

struct TopicWait {
  call::WaitingWork::Cause cause{};
  std::uint64_t job = 0;  // The number of the job that causes the wait, or 0.
  JobId hung_run{};       // A job that hangs at a consumer. It may belong to another owner.
};

// For each topic, the age from which a run counts as hung.
using HangLimits = std::map<std::string, Millis, std::less<>>;

class QueueInspector final {
 public:
  // Returns kBusyWorkers if one of these consumers has a run that excuses a wait for its slots, and
  // otherwise kWorkersStuck or kHung.
  using AskWorkers = std::function<TopicWait(const std::vector<WindowKey>& consumers)>;

  QueueInspector(const Now& now, Queues& queues, const Dispatcher& dispatcher, ActiveJobs& active,
                 const ReroutedJobs& rerouted, const ReachabilityMonitor& reachability)
      : now_(now),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        rerouted_(rerouted),
        reachability_(reachability) {}

  const Queues& queues() const { return queues_; }
  bool has_due_jobs(const LaneSet& topic);
  // Without `ask`, all consumers count as busy.
  TopicWait wait_of(const LaneSet& topic, const AskWorkers& ask);
  // For a topic without due jobs, whose jobs may still wait at their consumers.
  bool may_wait_at_workers(const LaneSet& topic) const;
  TopicWait wait_at_workers(const LaneSet& topic, const AskWorkers& ask);
  // Whether a run without a time limit has lasted far longer than any success of its topic.
  bool hangs(std::string_view topic, Nanos age);
  // These limits stand in for the successes that an earlier owner has seen. Must outlive this object.
  void inherit(const HangLimits& limits) { inherited_limits_ = &limits; }
  HangLimits& exceeded_limits() { return exceeded_limits_; }  // Those for which hangs() was true.
  bool has_run_that_may_succeed(const LaneSet& topic) { return runs().topics[&topic]; }
  // The groups that a failing job holds up, here or at another owner. By hash_of_key().
  std::set<std::uint32_t> failing_groups(const Queue& queue);

 private:
  // Where jobs run. The value is true if one of those runs may succeed.
  struct Runs {
    std::map<const LaneSet*, bool> topics;
    std::map<const Queue*, bool> queues;
    std::map<const Group*, bool> groups;
    std::map<const Queue*, std::uint64_t> failed_jobs;
    std::set<const Queue*> deadlocked;
    std::set<std::uint64_t> hanging;
    std::map<const Queue*, std::uint64_t> hung_job;  // 0 unless all runs of the queue hang.
  };

  Runs& runs();
  Nanos hang_limit_of(std::string_view topic) const;
  bool hangs(const Job& job, const Lane& lane);
  TopicWait wait_behind(std::uint64_t job);
  std::uint64_t hung_job_at_node_limit(const LaneSet& topic);
  TopicWait wait_for_any_slot(const LaneSet& topic, const AskWorkers& ask);
  std::set<const Queue*> deadlocked_queues();
  const ReroutedJobs::Entry* rerouted_job(const LaneSet& topic);
  bool loops(const LaneSet& topic) const;
  TopicWait wait_in_order(const Group& group);
  TopicWait wait_for_slots(const std::vector<const Window*>& windows, const AskWorkers& ask);
  TopicWait wait_for_consumers(const LaneSet& topic, const AskWorkers& ask);

  const Now now_;
  Queues& queues_;
  const Dispatcher& dispatcher_;
  ActiveJobs& active_;
  const ReroutedJobs& rerouted_;
  const ReachabilityMonitor& reachability_;
  const Waits& waits_ = active_.waits();
  const HangLimits* inherited_limits_ = nullptr;
  HangLimits exceeded_limits_;
  // These are filled on demand.
  std::optional<Runs> runs_;
  std::map<std::string, Nanos, std::less<>> hangs_after_;  // By topic.
  std::map<const Queue*, std::map<const LaneSet*, const ReroutedJobs::Entry*>> rerouted_jobs_;
  std::map<std::vector<ReadySet*>, TopicWait> slots_;
};

}  // namespace headrace::job
