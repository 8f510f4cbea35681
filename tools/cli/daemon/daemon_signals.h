// DaemonSignals: what a daemon is told by signals. SIGTERM and SIGINT end it, SIGHUP has it read its
// file again, or ends it if its terminal is gone. Who sent that says nothing: a shell passes it on.
//
// Made by the main thread before it starts others, since these must not take signals either. What
// whoever started the program wants to be ignored stays ignored. Commands that the daemon runs are
// waited for whatever it inherited, so SIGCHLD is never ignored.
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

  // The next one; kNone when the time is over. In process 1, it also collects zombies, and may
  // return kNone earlier.
  Wish next(Millis patience);

  // Makes the current or the next call of next() return kNone at once. Any thread.
  void wake() const;

  // The daemon ends. Whoever ends a program often says so twice at once: a terminal and a script, a
  // supervisor and a wrapper. A signal that comes later than that ends the program on the spot, after
  // `at_last`, which runs on a thread of its own.
  void end_at_the_next(std::function<void()> at_last) const;

 private:
  const pthread_t main_thread_ = ::pthread_self();
  sigset_t taken_{};
  bool terminal_ = false;  // has one, and ends with it
  bool hung_up_ = false;   // a moment ago
};

}  // namespace headrace::cli
