// WorkerPoll: finds out for an owner whether the consumers that take no jobs are busy or stuck.
//
// An owner sees only that a consumer gives no credit. The consumer may run long jobs of another
// queue or another owner, so its node must be asked. One working consumer settles the question, so
// a busy queue costs one call every few seconds. A node that does not answer counts as stuck.
//
// Owned by the ProgressWatch. One thread.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "core/job/owner/views/queue_inspector.h"
#include "core/router/call_router.h"

namespace headrace::progress {

class WorkerPoll final {
 public:
  // `found_idle` is called when an answer names idle consumers that were not known.
  WorkerPoll(CallRouter& router, std::function<void()> found_idle)
      : router_(router), found_idle_(std::move(found_idle)) {}

  // Judges by the answers so far, and asks again where an answer is missing or old.
  // See QueueInspector::AskWorkers.
  job::TopicWait judge(MonoTime now, const std::vector<job::WindowKey>& consumers,
                       job::QueueInspector& inspector);
  void forget_old_answers(MonoTime now);

 private:
  struct Asked {
    MonoTime at{}, answered_at{};  // `answered_at` is when the last answered question was asked.
    std::vector<job::ConsumerNumber> idle{};
    std::vector<call::LongRun> long_runs{};
    bool is_silent = true;
  };

  void ask(MonoTime now, const NodeId& node);

  CallRouter& router_;
  std::function<void()> found_idle_;
  std::map<NodeId, Asked> nodes_;
};

}  // namespace headrace::progress
