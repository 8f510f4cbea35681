// SignalMask: which signals a program's thread lets in, for the threads of the node that run the
// program's code.
//
// They are closed to signals while they have nothing to do, so that those reach the program's own
// threads. What a callback starts, though, a process or a thread, begins with the mask of the thread
// that starts it: with all signals blocked a child could not be ended by SIGTERM.
//
// So the mask is that of the thread that opened the node, and what the program's first thread blocks
// meanwhile, to take it by sigwait() or a signalfd, stays blocked as well.
#pragma once

#include <csignal>

namespace headrace::runtime {

class SignalMask final {
 public:
  SignalMask() { pthread_sigmask(SIG_SETMASK, nullptr, &opener_); }

  // The calling thread has that mask until the end of the scope.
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
