// The link from a child process of `headrace worker` to its parent.
//
// The loop uses this link, because a handler that hangs may hold Python's GIL forever.
#pragma once

#include <string>

#include "core/job/consumer/supervision.h"
#include "headrace/ids.h"

namespace headrace::runtime {

struct Supervisor {
  job::Supervision rules{};
  int socket = -1;  // The node does not own this descriptor.
  // 32 bytes. A replacement gets the key of the process that it replaces. Owners then see a
  // restart, which proves that the jobs of the earlier process no longer run.
  std::string secret_key{};
  int stack_signal = 0;  // The handler of this signal writes Python's stacks to a file.

  // Returns `rules`, set up to send each notice as a line "WORD JOB TOPIC DELIVERIES NODE". The
  // words are in bindings/python/headrace/_worker/channel.py.
  job::Supervision connected_rules(const NodeId& self) const;
};

// Runs the signal's handler in a copy of this process, and waits for that copy. Python's faulthandler
// reads the stacks of running threads without a lock, and can crash if a stack changes meanwhile.
void raise_in_copy(int signal);

}  // namespace headrace::runtime
