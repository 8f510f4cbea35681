// DaemonSignals: receives a daemon's signals. SIGTERM and SIGINT stop the daemon. SIGHUP reloads
// its file, or stops the daemon if its terminal is gone. The sender of SIGHUP does not tell these
// cases apart, because a shell forwards the signal.
//
// The main thread creates this object before any other thread, so that all threads block the
// signals. A SIGINT or SIGTERM that the parent process set to be ignored stays ignored. SIGCHLD is
// never ignored, because the daemon waits for the commands that it runs.
#pragma once

#include <pthread.h>

#include <csignal>
#include <functional>

#include "headrace/time.h"

namespace headrace::cli {

class DaemonSignals final {
 public:
  enum class Wish { kNone, kReadAgain, kEnd };

  DaemonSignals();

  // Returns what the next signal asks for, or kNone after the timeout `patience`. In process 1, it
  // also collects zombies, and may return kNone earlier.
  Wish next(Millis patience);

  // Makes the current or the next call of next() return kNone at once. Any thread.
  void wake() const;

  // Call this when the shutdown begins. A stop signal often arrives twice at once, for example from
  // a supervisor and a wrapper, so signals within 500 ms are ignored. A later signal runs `at_last`
  // on a separate thread, and then ends the program immediately.
  void end_at_the_next(std::function<void()> at_last) const;

 private:
  const pthread_t main_thread_ = ::pthread_self();
  sigset_t taken_{};
  bool terminal_ = false;  // The daemon has a terminal, and ends with it.
  bool hung_up_ = false;   // The previous call of next() received SIGHUP.
};

}  // namespace headrace::cli
