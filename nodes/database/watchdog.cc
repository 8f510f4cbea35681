#include "nodes/database/watchdog.h"

#include <sys/socket.h>

#include "core/base/timers/shutdown.h"
#include "core/base/words.h"
#include "nodes/threads/clock.h"
#include "transport/system/thread.h"

namespace headrace::database {
namespace {

constexpr Millis kWatchdogLooks{500};
constexpr Millis kWarnOfWait{5'000};
constexpr Millis kWarnOfWaitAgain{60'000};

}  // namespace

Watchdog::Watchdog(Warn warn, Millis patience, const std::stop_token& stop)
    : warn_(std::move(warn)), patience_(patience) {
  auto thread = transport::start_thread("hr-relay", [this, stop] { look(stop); });
  if (thread) {
    thread_ = std::move(*thread);
  } else {
    warn_("a statement that hangs will not be noticed: " + thread.error().message);
  }
}

Watchdog::~Watchdog() {
  {
    const transport::MutexLock lock(mutex_);
    ended_ = true;
  }
  ending_.notify_all();
  if (thread_.joinable()) thread_.join();
}

Watchdog::Waits::iterator Watchdog::begin(const char* what, int socket) {
  const auto now = runtime::mono_now();
  const transport::MutexLock lock(mutex_);
  return waits_.insert(waits_.end(), {what, socket, now, now + kWarnOfWait});
}

void Watchdog::on_progress() {
  const transport::MutexLock lock(mutex_);
  for (Wait& wait : waits_) {
    if (wait.socket < 0) wait.warn_at = std::max(wait.warn_at, runtime::mono_now() + kWarnOfWait);
  }
}

bool Watchdog::end(Waits::iterator wait) {
  const transport::MutexLock lock(mutex_);
  const bool cut = wait->cut;
  waits_.erase(wait);
  return cut;
}

void Watchdog::look(const std::stop_token& stop) {
  transport::MutexLock lock(mutex_);
  while (!ended_) {
    const bool stopping = stop.stop_requested();
    const Millis patience = stopping ? timers::kRelayEndsBatchWithin : patience_;
    const auto now = runtime::mono_now();
    std::string warning;
    for (Wait& wait : waits_) {
      const auto waited = std::chrono::floor<std::chrono::seconds>(now - wait.since);
      if (now >= wait.warn_at && warning.empty() && !stopping) {
        warning =
            "rows wait: the relay has waited " + format_duration(waited) + " for " + wait.what;
        wait.warn_at = now + kWarnOfWaitAgain;
      }
      if (wait.socket >= 0 && now - wait.since >= patience && !std::exchange(wait.cut, true))
        ::shutdown(wait.socket, SHUT_RDWR);
    }
    if (warning.empty()) {
      ending_.wait_for(lock.native(), kWatchdogLooks);
      continue;
    }
    lock.unlock();
    warn_(warning);
    lock.lock();
  }
}

}  // namespace headrace::database
