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
};

class QueueInspector final {
 public:
  // Whether none of these consumers has a run that excuses a wait for its slots.
  using AreIdle = std::function<bool(const std::vector<WindowKey>& consumers)>;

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
  // Without `are_idle`, all consumers count as busy.
  TopicWait wait_of(const LaneSet& topic, const AreIdle& are_idle);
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
  };

  Runs& runs();
  std::set<const Queue*> deadlocked_queues();
  const ReroutedJobs::Entry* rerouted_job(const LaneSet& topic);
  bool loops(const LaneSet& topic) const;
  TopicWait wait_in_order(const Group& group);
  TopicWait wait_for_slots(const std::vector<const Window*>& windows, const AreIdle& are_idle);
  TopicWait wait_for_consumers(const LaneSet& topic, const AreIdle& are_idle);

  const Now now_;
  Queues& queues_;
  const Dispatcher& dispatcher_;
  ActiveJobs& active_;
  const ReroutedJobs& rerouted_;
  const ReachabilityMonitor& reachability_;
  const Waits& waits_ = active_.waits();
  // These are filled on demand.
  std::optional<Runs> runs_;
  std::map<const Queue*, std::map<const LaneSet*, const ReroutedJobs::Entry*>> rerouted_jobs_;
  std::map<std::vector<ReadySet*>, TopicWait> slots_;
};

}  // namespace headrace::job
