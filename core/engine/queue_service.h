// QueueService: queues as shared records, and the calls about them.
#pragma once

#include "core/engine/store_parts.h"

namespace headrace {

class QueueService final : public Service {
 public:
  using Service::Service;

  job::QueueTablePtr read_queues();
  // Passes changed queues on to the owner and JobTransfer from now on.
  void subscribe();

  void serve(Ticket ticket, call::ViewQueues& call);
  void serve(Ticket ticket, call::ResumeWorkers& call);
  void serve(Ticket ticket, call::ReadQueueMetrics& call);
  void make_change(Ticket ticket, const call::ChangeQueue& call);
};

}  // namespace headrace
