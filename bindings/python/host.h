// Host: the node or the client on which a Python object, such as Jobs or JobHandle, makes its
// calls.
//
// Call all functions with the GIL. None blocks. Call target() again for each call, because a client
// replaces its connection after a fork.
#pragma once

#include <memory>

#include "headrace/node.h"

namespace headrace::python {

class Host {
 public:
  Host() = default;
  virtual ~Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // Raises Closed if the host cannot be used in this process.
  virtual std::shared_ptr<CallTarget> target() = 0;
  // The host for job handles and futures. They keep a client open, but not a node. Any thread may
  // release it, also without the GIL.
  virtual std::shared_ptr<Host> for_handles() = 0;

  Jobs jobs() { return Jobs(target()); }
  Queues queues() { return Queues(target()); }
  Schedules schedules() { return Schedules(target()); }
  Outbox outbox() { return Outbox(target()); }
  Settings settings() { return Settings(target()); }
};

}  // namespace headrace::python
