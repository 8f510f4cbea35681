#include "nodes/runtime/supervisor.h"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "core/job/consumer/job_intake.h"

namespace headrace::runtime {
namespace {

std::string word_for(job::Notice notice) {
  switch (notice) {
    case job::Notice::kLate: return "time_limit";
    case job::Notice::kKilled: return "killed";
    case job::Notice::kFailed: return "failed";
    case job::Notice::kAlone: return "alone";
    case job::Notice::kAloneEnded: return "alone_ended";
    case job::Notice::kAloneWaits: return "alone_waits";
    case job::Notice::kStalled: break;
  }
  return "stalled";
}

// Returns when the signal's handler has run on this thread.
void raise_here(int signal) {
  sigset_t only{}, before{};
  ::sigemptyset(&only);
  ::sigaddset(&only, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &only, &before);
  ::syscall(SYS_tgkill, ::getpid(), ::syscall(SYS_gettid), signal);  // glibc 2.28 lacks gettid().
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace

// Unlike fork(), clone() without flags runs no fork handlers and sends no SIGCHLD.
void raise_in_copy(int signal) {
  const auto copy = static_cast<pid_t>(::syscall(SYS_clone, 0, nullptr, nullptr, nullptr, nullptr));
  if (copy < 0) return raise_here(signal);
  if (copy == 0) {
    sigset_t faults{};
    ::sigemptyset(&faults);
    for (const int fault : {SIGSEGV, SIGBUS}) {
      static_cast<void>(std::signal(fault, [](int) { ::_exit(1); }));
      ::sigaddset(&faults, fault);
    }
    ::pthread_sigmask(SIG_UNBLOCK, &faults, nullptr);
    raise_here(signal);
    ::_exit(0);
  }
  while (::waitpid(copy, nullptr, __WALL) < 0 && errno == EINTR) {
  }
}

job::Supervision Supervisor::connected_rules(const NodeId& self) const {
  job::Supervision connected = rules;
  connected.notify = [to = socket, signal = stack_signal, self](job::Notice notice,
                                                                const job::HeldJob& job) {
    const bool hangs = notice == job::Notice::kLate || notice == job::Notice::kKilled;
    if (hangs && signal != 0) raise_in_copy(signal);
    const auto line = word_for(notice) + ' ' + job.id.hex() + ' ' + job.topic + ' ' +
                      std::to_string(job.deliveries) + ' ' + self.hex() + '\n';
    ::send(to, line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  };
  return connected;
}

}  // namespace headrace::runtime
