// ReloadCalls: passes the calls Reload and PreviewReload from a daemon's loop to its main thread,
// which alone may change the consumers. Outlives the node.
#pragma once

#include <functional>
#include <vector>

#include "nodes/daemon/reload_report.h"
#include "nodes/runtime/service.h"
#include "transport/system/mutex.h"

namespace headrace::cli {

class ReloadCalls final {
 public:
  // Returns a service that keeps the two calls, and passes all others on to `service`. The loop's
  // thread calls `wake` for each call that it keeps.
  runtime::Service intercept(runtime::Service service, std::function<void()> wake);

  // Answers each waiting call with the result of `reload`.
  void answer(const std::function<daemon::ReloadReport(bool preview)>& reload);

  // Refuses the waiting calls and all later ones.
  void close();

 private:
  Result<void> keep(runtime::ServedCall& call);
  std::vector<runtime::ServedCall> take(bool close);

  transport::Mutex mutex_;
  std::vector<runtime::ServedCall> waiting_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
};

}  // namespace headrace::cli
