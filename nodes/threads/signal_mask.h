// SignalMask: the signal mask for the node's threads while they run the program's code.
//
// Idle threads of the node block all signals, so that signals reach the program's own threads. But
// a process or thread that a callback starts would inherit that mask, and so not end on SIGTERM.
//
// So a callback runs with the mask of the thread that opened the node. Signals that the main thread
// blocks at the time, for sigwait() or a signalfd, stay blocked as well. If the main thread has
// just blocked all signals, a Scope waits up to 250 ms for the end of that block.
#pragma once

#include <csignal>

namespace headrace::runtime {

class SignalMask final {
 public:
  SignalMask() { pthread_sigmask(SIG_SETMASK, nullptr, &opener_); }

  // Applies the mask to the calling thread until the end of the scope.
  class Scope final {
   public:
    explicit Scope(const SignalMask& mask) {
      const auto now = mask.now();
      pthread_sigmask(SIG_SETMASK, &now, &before_);
    }
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    sigset_t before_{};
  };

 private:
  sigset_t now() const;

  sigset_t opener_{};
};

}  // namespace headrace::runtime
