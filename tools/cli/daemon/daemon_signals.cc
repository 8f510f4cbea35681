#include "tools/cli/daemon/daemon_signals.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

namespace headrace::cli {
namespace {

using Steady = std::chrono::steady_clock;

constexpr Millis kAtOnce{500};
constexpr Millis kCollectEvery{250};
constexpr int kWakeSignal = SIGURG;  // Harmless to a thread that does not block it.

bool is_ignored(int signum) {
  struct sigaction now {};
  ::sigaction(signum, nullptr, &now);
  return now.sa_handler == SIG_IGN;
}

bool has_terminal() {
  const int fd = ::open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
  if (fd < 0) return errno == EMFILE || errno == ENFILE;  // Unknown, so assume a terminal.
  ::close(fd);
  return true;
}

// Returns the signal, or 0 after the timeout.
int take(const sigset_t& signals, Millis patience) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(patience);
  const std::chrono::nanoseconds rest = patience - seconds;
  const timespec time{seconds.count(), rest.count()};
  const int signum = ::sigtimedwait(&signals, nullptr, &time);
  return signum > 0 ? signum : 0;
}

// Process 1 adopts orphans, and the kernel makes them children of its main thread. A command is a
// child of the thread that waits for its exit code, and __WNOTHREAD leaves such children alone.
void collect_orphans() {
  while (::waitpid(-1, nullptr, WNOHANG | __WNOTHREAD) > 0) continue;
}

}  // namespace

DaemonSignals::DaemonSignals() : terminal_(!is_ignored(SIGHUP) && has_terminal()) {
  std::signal(SIGCHLD, SIG_DFL);
  std::signal(SIGPIPE, SIG_IGN);  // the reader of the log may end before the daemon does
  sigemptyset(&taken_);
  sigaddset(&taken_, SIGHUP);
  sigaddset(&taken_, kWakeSignal);
  for (const int signum : std::array{SIGINT, SIGTERM}) {
    if (!is_ignored(signum)) sigaddset(&taken_, signum);
  }
  ::pthread_sigmask(SIG_BLOCK, &taken_, nullptr);
}

DaemonSignals::Wish DaemonSignals::next(Millis patience) {
  if (::getpid() == 1) {
    collect_orphans();
    patience = std::min(patience, kCollectEvery);
  }
  const int signum = take(taken_, patience);
  // A shell that exits may signal its jobs before the terminal closes.
  const bool just_hung_up = std::exchange(hung_up_, signum == SIGHUP);
  if (signum == SIGINT || signum == SIGTERM) return Wish::kEnd;
  if ((hung_up_ || just_hung_up) && terminal_ && !has_terminal()) return Wish::kEnd;
  return signum == SIGHUP ? Wish::kReadAgain : Wish::kNone;
}

void DaemonSignals::wake() const { ::pthread_kill(main_thread_, kWakeSignal); }

void DaemonSignals::end_at_the_next(std::function<void()> at_last) const {
  sigset_t ending = taken_;
  sigdelset(&ending, SIGHUP);
  sigdelset(&ending, kWakeSignal);
  std::thread([ending, at_last = std::move(at_last)] {
    const auto later = Steady::now() + kAtOnce;
    // Signals that are already pending count as duplicates, however late this thread starts.
    for (auto left = kAtOnce; left > Millis{0};
         left = std::chrono::ceil<Millis>(later - Steady::now())) {
      take(ending, left);
    }
    int signum = 0;
    if (::sigwait(&ending, &signum) != 0) return;
    at_last();
    std::signal(signum, SIG_DFL);
    ::pthread_sigmask(SIG_UNBLOCK, &ending, nullptr);
    ::raise(signum);
    ::_exit(128 + signum);  // The kernel takes no default action for process 1.
  }).detach();
}

}  // namespace headrace::cli
