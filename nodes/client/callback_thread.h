// CallbackThread: runs a program's callbacks for a client, one at a time and in order. A callback
// may therefore block or call the client, while the client's own thread keeps talking to the node.
//
// Owned by the Connection. Any thread may call it. The thread is detached and keeps the object
// alive, so a callback may also close or destroy its client.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"
#include "nodes/threads/signal_mask.h"

namespace headrace::client {

class CallbackThread final : public std::enable_shared_from_this<CallbackThread> {
 public:
  // Starts the thread unless it runs already. kFull: the system allows no more threads.
  Result<void> start();
  // Never blocks. Call start() first.
  void push(std::function<void()> callback);
  // Ends the thread after the callbacks that have been pushed, and waits for them until `deadline`.
  // A callback that calls this function does not wait.
  void finish(MonoTime deadline);

 private:
  void run();

  const runtime::SignalMask signals_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::function<void()>> waiting_;
  std::thread::id thread_;  // Empty while no thread runs.
  bool finishing_ = false;
};

}  // namespace headrace::client
