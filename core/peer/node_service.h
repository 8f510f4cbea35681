// NodeService: serves the calls of Server::kNode, which need no store. It answers them at once, or
// passes them to the event plane or the daemon. It also samples the activity that it reports.
//
// Owned by the Peer and called by its thread.
#pragma once

#include "core/peer/activity_log.h"
#include "core/peer/progress_watch.h"
#include "core/peer/revocation_exchange.h"
#include "core/router/call_router.h"

namespace headrace {

class NodeService final {
 public:
  struct Parts {  // They must outlive the service.
    NodeContext& node;
    CallRouter& router;
    const job::JobIntake& intake;
    const StoreParts* store;  // Null on a node without a store.
    progress::ProgressWatch& progress;
    RevocationExchange& revocations;
    std::function<std::vector<Member>()> members;
    std::function<void(MetricList&)> metrics;
  };

  explicit NodeService(Parts parts) : parts_(std::move(parts)) {}

  void serve(Ticket ticket, call::Any& call);
  void sample_activity();
  MonoTime next_sample() const { return activity_.next_sample(); }

 private:
  const Parts parts_;
  ActivityLog activity_;
};

}  // namespace headrace
