// Signals belong to the application, so the threads of Headrace block them.
#pragma once

#include <csignal>

namespace headrace {

// Blocks signals within its scope, for the calling thread and the threads that it starts. Faults
// such as SIGSEGV stay unblocked, because a blocked fault would end the program silently.
class ProgramSignals final {
 public:
  ProgramSignals() {
    sigset_t signals;
    sigfillset(&signals);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP}) {
      sigdelset(&signals, fault);
    }
    pthread_sigmask(SIG_SETMASK, &signals, &before_);
  }
  ~ProgramSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  ProgramSignals(const ProgramSignals&) = delete;
  ProgramSignals& operator=(const ProgramSignals&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace headrace
