// HostService: answers the calls of core/call/host_calls.h, and retires the daemon when asked.
//
// A retirement runs on a thread of its own while the daemon works as usual. If the retirement
// fails, the daemon just continues.
//
// Owned by the program, and outlives its node. The program's main thread calls all functions.
#pragma once

#include <chrono>
#include <filesystem>
#include <thread>

#include "core/base/log.h"
#include "core/call/host_calls.h"
#include "headrace/node.h"
#include "nodes/runtime/service.h"
#include "transport/system/mutex.h"

namespace headrace::daemon {

class HostService final {
 public:
  HostService(const std::filesystem::path& data, Log log);

  // Returns a service that answers this class's calls, and passes all others to `inner`.
  runtime::Service around(runtime::Service inner);
  // Accepts requests to retire from now on. `drain` is for a request that names no drain time.
  // Call this again when that time has changed.
  void start(Node& node, Millis drain);
  // Whether the daemon should exit. It has retired, and the caller knows that or has gone.
  bool has_retired();
  // Refuses further requests to retire, and waits for a retirement in progress, with `patience` as
  // the timeout. Returns whether the daemon has retired.
  bool finish_retirement(Millis patience);
  // Call this after the node has closed, and before the node is destroyed.
  void stop();

 private:
  using View = call::ViewDaemon::View;

  Result<Bytes> begin_retirement(const call::RetireDaemon& wish, bool other_user);
  Bytes report();
  void retire(Node& node, const HandOverOptions& options);

  const Log log_;
  transport::Mutex mutex_;
  Node* node_ HEADRACE_GUARDED_BY(mutex_) = nullptr;
  Millis drain_ HEADRACE_GUARDED_BY(mutex_){};
  View view_ HEADRACE_GUARDED_BY(mutex_);
  MonoTime exit_at_ HEADRACE_GUARDED_BY(mutex_) = kNever;
  std::jthread thread_ HEADRACE_GUARDED_BY(mutex_);
};

}  // namespace headrace::daemon
