#include "nodes/daemon/service_manager.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <condition_variable>
#include <cstddef>
#include <cstdlib>
#include <mutex>

#include "core/base/utf8.h"

namespace headrace::daemon {
namespace {

constexpr Millis kShortestBeat{10};
constexpr Millis kLongestBeat{10'000};
constexpr Micros kExtensionPerBeat = 6 * kLongestBeat;

std::string take_variable(const char* name) {
  const char* value = std::getenv(name);
  std::string text = value != nullptr ? value : "";
  ::unsetenv(name);
  return text;
}

Micros take_watchdog() {
  const auto pid = take_variable("WATCHDOG_PID");
  const auto text = take_variable("WATCHDOG_USEC");
  if (!pid.empty() && pid != std::to_string(::getpid())) return {};
  Micros::rep micros = 0;
  std::from_chars(text.data(), text.data() + text.size(), micros);
  return Micros{std::max<Micros::rep>(micros, 0)};
}

// A line break in the text would begin another assignment.
std::string status_assignment(std::string_view status) {
  return "STATUS=" + printable(status, 500);
}

}  // namespace

bool runs_as_service() {
  static const bool answer = [] {
    const char* pid = std::getenv("SYSTEMD_EXEC_PID");
    return std::getenv("NOTIFY_SOCKET") != nullptr ||
           (pid != nullptr && pid == std::to_string(::getpid()));
  }();
  return answer;
}

ServiceManager::ServiceManager() : watchdog_(take_watchdog()) {
  auto path = take_variable("NOTIFY_SOCKET");
  if (path.size() < 2 || path.size() >= sizeof(address_.sun_path)) return;
  if (path.front() != '/' && path.front() != '@') return;
  if (path.front() == '@') path.front() = '\0';  // The abstract namespace.
  address_.sun_family = AF_UNIX;
  path.copy(address_.sun_path, path.size());
  address_size_ = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  socket_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  // A full queue delays a message for a moment, because a lost READY=1 would fail the start.
  const timeval patience{.tv_sec = 1, .tv_usec = 0};
  if (socket_ >= 0) ::setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
}

ServiceManager::~ServiceManager() {
  if (socket_ >= 0) ::close(socket_);
}

void ServiceManager::ready(std::string_view status) {
  stage_ = Stage::kRunning;
  send("READY=1\n" + status_assignment(status));
}

void ServiceManager::reloading() const {
  const auto now = std::chrono::floor<Micros>(std::chrono::steady_clock::now().time_since_epoch());
  send("RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now.count()));
}

void ServiceManager::stopping(std::string_view status) {
  stage_ = Stage::kStopping;
  send("STOPPING=1\n" + status_assignment(status));
}

std::jthread ServiceManager::watch(const Node& node, Extend extend,
                                   const std::function<bool()>& is_healthy) const {
  if (socket_ < 0) return {};
  const bool has_watchdog = watchdog_ > Micros{0};
  const auto beat = has_watchdog ? std::clamp(std::chrono::floor<Millis>(watchdog_ / 4),
                                              kShortestBeat, kLongestBeat)
                                 : kLongestBeat;
  return std::jthread([=, this, &node](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any stopped;
    std::unique_lock lock(mutex);
    while (!stop.stop_requested()) {
      // Only the loop can answer this call.
      if (node.metrics({}, kLongestBeat) && (!is_healthy || is_healthy())) {
        if (has_watchdog) send("WATCHDOG=1");
        // systemd would apply an extension to the watchdog too.
        const Stage stage = stage_;
        if (stage == Stage::kStopping || (stage == Stage::kStarting && extend != Extend::kStop))
          send("EXTEND_TIMEOUT_USEC=" + std::to_string(kExtensionPerBeat.count()));
      }
      stopped.wait_for(lock, stop, beat, [] { return false; });
    }
  });
}

void ServiceManager::send(const std::string& message) const {
  if (socket_ < 0) return;
  ::sendto(socket_, message.data(), message.size(), MSG_NOSIGNAL,
           reinterpret_cast<const sockaddr*>(&address_), address_size_);
}

}  // namespace headrace::daemon
