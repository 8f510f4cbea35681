// What a daemon does beside being a node: it answers calls that the Peer passes on, and keeps rows
// of its own in the node's store. Implemented by nodes/daemon; a library node has none.
#pragma once

#include <functional>

#include "core/base/metric_list.h"
#include "core/call/calls.h"
#include "core/store/batch.h"
#include "core/store/store.h"
#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace::runtime {

struct ServedCall {
  call::Any call;
  // Once; any thread, until the node is closed. The client hears of it when `rows` are on disk.
  std::function<void(Result<Bytes> body, WriteBatch rows)> answer;
  bool other_user = false;  // The client belongs to another user of this machine.
};

struct Service {
  // Once, when the node opens, on the opening thread: the store as it was found. `write` puts rows
  // there later: any thread, until the node is closed; it does not wait. They may be lost if the
  // store fails.
  using Write = std::function<void(WriteBatch rows)>;
  std::function<void(const Snapshot& store, Write write)> load{};
  // On the loop's thread: must not wait.
  std::function<void(ServedCall call)> serve{};
  // Called on the loop's thread. Must not wait.
  std::function<void(MetricList& out)> metrics{};
};

}  // namespace headrace::runtime
