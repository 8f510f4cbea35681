// ReachabilityMonitor: detects the consumers that the owner cannot reach, names them, and gets
// their jobs back. reachability.h states the rules.
#pragma once

#include "core/job/owner/workers/lost_runs.h"

namespace headrace::job {

class ReachabilityMonitor final {
 public:
  ReachabilityMonitor(Dispatcher& dispatcher, ActiveJobs& active, ConsumerNodes& nodes,
                      LostRuns& lost, const NodeId& self)
      : dispatcher_(dispatcher), active_(active), nodes_(nodes), lost_(lost), self_(self) {}

  void find_contacts_by(FindContact find) { find_contact_ = std::move(find); }
  // Call this once a window period. A node is logged again only after it has been reachable.
  void check(Turn& turn);

  // Each explanation is empty if nothing is wrong.
  struct Unreached {
    std::string why{};  // About the consumer that is worst off.
    bool all = false;   // No other consumer could take a job.
  };
  Unreached unreached_consumers(const LaneSet& lane_set) const;
  std::string why_unreached(const Window& window) const;
  std::string why_undelivered(std::uint64_t number) const;
  // Whether the consumer's node is alive and may take jobs, but no job gets through to it.
  bool is_cut_off(const Window& window) const;
  std::vector<call::WaitingWork> cut_off_workers() const;

 private:
  Contact contact(const NodeId& node) const;
  void check(Turn& turn, Window& window);
  void lose_undelivered(Turn& turn, const Window& window);

  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  ConsumerNodes& nodes_;
  LostRuns& lost_;
  const NodeId self_;
  FindContact find_contact_;
  std::set<NodeId> unreachable_;  // The nodes that have been logged.
};

}  // namespace headrace::job
