// JobNotifier: sends the events of `$sys.job` to a job's owner, adder and consumer, if they listen.
#pragma once

#include "core/job/messages.h"
#include "core/job/owner/tables/job_storage.h"

namespace headrace::job {

// The parameters of a notification, as an encoded ParamSet.
Bytes notification_params(const Job& job, const ViewContext& from);

class JobNotifier final {
 public:
  explicit JobNotifier(JobStorage& storage) : storage_(storage) {}

  void set_listening(const NodeId& node, bool listens);  // The node may be the owner itself.
  bool has_listeners() const { return !listeners_.empty(); }
  // `runner` names the consumer if the job no longer does.
  void notify(Turn& turn, News::What what, const Job& job, const NodeId& runner = {}) {
    if (!listeners_.empty()) send(turn, what, job, runner);
  }

 private:
  void send(Turn& turn, News::What what, const Job& job, const NodeId& runner);

  JobStorage& storage_;
  std::set<NodeId> listeners_;
};

}  // namespace headrace::job
