// KnownHistories: the last answer of each owner for each queue, which the charts show while the
// owner is offline. It holds limits::kConsoleHistories answers, and drops the oldest. Any thread.
#pragma once

#include <chrono>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "core/call/activity_calls.h"
#include "transport/system/mutex.h"

namespace headrace::console {

class KnownHistories final {
 public:
  struct Entry {
    std::string queue;  // Empty for all queues together.
    NodeId owner;
    std::string name;
    std::chrono::steady_clock::time_point received;
    std::shared_ptr<const call::QueueHistory> history;
  };

  void remember(Entry entry);
  std::vector<Entry> of(const std::string& queue) const;

 private:
  mutable transport::Mutex mutex_;
  std::list<Entry> entries_ HEADRACE_GUARDED_BY(mutex_);  // Oldest first.
};

}  // namespace headrace::console
