// ConsumerMonitor: follows which consumers are present and which jobs they hold, from membership,
// from their messages and from their leases. It passes the jobs of a lost consumer to LostRuns.
#pragma once

#include "core/job/owner/workers/lost_runs.h"

namespace headrace::job {

class ConsumerMonitor final {
 public:
  ConsumerMonitor(Dispatcher& dispatcher, ActiveJobs& active, ConsumerNodes& nodes,
                  JobRequeuer& requeuer, JobSender& sender, RunReports& reports, LostRuns& lost)
      : dispatcher_(dispatcher),
        active_(active),
        nodes_(nodes),
        requeuer_(requeuer),
        sender_(sender),
        reports_(reports),
        lost_(lost) {}

  // --- From membership. Call set_consumers() whenever a node's advert or incarnation changes.
  void set_consumers(Turn& turn, const NodeId& node, Incarnation life,
                     const std::vector<ConsumerAdvert>& adverts, NodeFacts facts = {});
  void on_refused(const Now& now, const NodeId& node);  // A connection to the node was refused.
  void on_dead(Turn& turn, const NodeId& node);
  void forget(Turn& turn, const NodeId& node);  // The node is no longer a member.
  void on_alive(Turn& turn, const NodeId& node);
  // `reopened`: the new incarnation runs in the same process, so nothing has crashed.
  void on_restarted(Turn& turn, const NodeId& node, Incarnation life, bool reopened = false);

  // --- From the consumers.
  void on_state(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& id,
                const wire::WindowState& state);
  void on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back);
  // After a restart of the owner, each consumer claims the jobs that it still holds.
  void on_claims(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaims& claims);

  // --- Time.
  void check_leases(Turn& turn);
  void held_up(Nanos duration);  // The owner's loop stood still, so no lease expires for that time.

 private:
  void lose_sent(Turn& turn, Window& window, LossProof proof);
  void drop_window(Turn& turn, Window& window, LossProof proof);

  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  ConsumerNodes& nodes_;
  JobRequeuer& requeuer_;
  JobSender& sender_;
  RunReports& reports_;
  LostRuns& lost_;
  Leases& leases_ = active_.leases();
};

}  // namespace headrace::job
