// The kernel takes no default action on a signal for process 1, as in a container without an init
// process. These functions let SIGINT and SIGTERM end a command there too.
#pragma once

#include <unistd.h>

#include <csignal>

namespace headrace::cli {

// Ends the process as the signal's default action would. A signal handler may call this function.
inline void end_by_signal(int signum) {
  static_cast<void>(std::signal(signum, SIG_DFL));
  static_cast<void>(std::raise(signum));
  if (::getpid() == 1) ::_exit(128 + signum);
}

// Use this function in place of SIG_DFL. A signal that is ignored stays ignored.
inline void let_signals_end_process() {
  for (const int signum : {SIGINT, SIGTERM}) {
    if (std::signal(signum, ::getpid() == 1 ? end_by_signal : SIG_DFL) == SIG_IGN)
      static_cast<void>(std::signal(signum, SIG_IGN));
  }
}

}  // namespace headrace::cli
