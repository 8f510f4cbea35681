// Watchdog: logs a call of the relay that hangs, and aborts the call if it waits for a socket.
//
// A server's own timeouts cannot help when the server is paused, the network drops packets, or a
// pooler has no free connection. The watchdog's own thread calls `warn` until `stop` is requested.
// All other calls come from the relay's threads.
#pragma once

#include <condition_variable>
#include <functional>
#include <list>
#include <stop_token>
#include <thread>

#include "headrace/error.h"
#include "headrace/time.h"
#include "transport/system/mutex.h"

namespace headrace::database {

class Watchdog final {
 public:
  using Warn = std::function<void(const std::string&)>;

  // `patience` is the timeout after which a call's socket is shut down. After `stop`, it is 3 s.
  Watchdog(Warn warn, Millis patience, const std::stop_token& stop);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // Runs `call`. `what` completes the words "has waited 5s for". `socket` may be -1.
  template <typename Call>
  auto watch(const char* what, int socket, const Call& call) {
    const auto entry = begin(what, socket);
    auto result = call();
    if (end(entry) && !result)
      result.error() =
          Error{Code::kStore, "no answer came in time, so the relay has closed its connection"};
    return result;
  }
  // Postpones the warnings about the calls that have no socket.
  void on_progress();

 private:
  struct Wait {
    const char* what = nullptr;
    int socket = -1;
    MonoTime since{}, warn_at{};
    bool cut = false;
  };
  using Waits = std::list<Wait>;

  Waits::iterator begin(const char* what, int socket);
  bool end(Waits::iterator wait);  // Returns whether the socket was shut down.
  void look(const std::stop_token& stop);

  const Warn warn_;
  const Millis patience_;
  transport::Mutex mutex_;
  std::condition_variable ending_;
  Waits waits_ HEADRACE_GUARDED_BY(mutex_);
  bool ended_ HEADRACE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace headrace::database
