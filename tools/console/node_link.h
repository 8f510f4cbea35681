// NodeLink: the console's connection to its node. The link notices when the node is gone, and
// connects again when the node is back. It talks to the node only when session() is called.
//
// Any thread.
#pragma once

#include <memory>
#include <vector>

#include "tools/console/request.h"
#include "transport/system/mutex.h"

namespace headrace::console {

class NodeLink final {
 public:
  // `first` has a client that is connected with `options`. `probe` connects on demand, so its calls
  // fail at once while the node refuses connections.
  NodeLink(ClientOptions options, Session first, Client probe, Cache& cache);

  // Fails while the node is lost. Blocks for up to the timeout of the options.
  Result<std::shared_ptr<const Session>> session();

  // Ends all calls that are in progress, and makes later calls fail.
  void close();

 private:
  Result<Session> check();
  Error lost(const Error& why) HEADRACE_REQUIRES(mutex_);

  const ClientOptions options_;
  const Client probe_;
  Cache& cache_;

  transport::Mutex mutex_;
  Session session_ HEADRACE_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<Client>> clients_ HEADRACE_GUARDED_BY(mutex_);  // Also replaced ones.
  bool was_lost_ HEADRACE_GUARDED_BY(mutex_) = false;
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
};

}  // namespace headrace::console
