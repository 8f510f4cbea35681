// ServiceManager: tells systemd about the state of a daemon or worker, as sd_notify(3) describes.
// Without $NOTIFY_SOCKET, no function has an effect.
//
// The main thread makes it before any other thread exists, and calls all functions. A function
// waits at most a second for the service manager.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <thread>

#include "headrace/node.h"

namespace headrace::daemon {

// Whether systemd runs this process as a service. The first call must precede any ServiceManager.
bool runs_as_service();

class ServiceManager final {
 public:
  // Removes the protocol's variables from the environment, so that commands do not inherit them.
  ServiceManager();
  ~ServiceManager();
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // `status` is the line that `systemctl status` shows.
  void ready(std::string_view status);
  void reloading() const;
  void stopping(std::string_view status);

  // Until the result is destroyed, a thread pings the node's loop at intervals. Each answer feeds
  // the watchdog, and extends the time limit of a start or a stop. A long drain is therefore not
  // cut short, but a daemon that hangs is killed. Choose kStop if the start waits for other
  // processes, because the loop also answers while those processes hang. An answer does not
  // count if `is_healthy`, which runs on that thread, returns false.
  enum class Extend : std::uint8_t { kStartAndStop, kStop };
  [[nodiscard]] std::jthread watch(const Node& node, Extend extend = Extend::kStartAndStop,
                                   const std::function<bool()>& is_healthy = {}) const;

 private:
  enum class Stage : std::uint8_t { kStarting, kRunning, kStopping };

  void send(const std::string& message) const;

  int socket_ = -1;
  sockaddr_un address_{};
  socklen_t address_size_ = 0;
  Micros watchdog_{};  // Zero if there is no watchdog.
  std::atomic<Stage> stage_{Stage::kStarting};
};

}  // namespace headrace::daemon
