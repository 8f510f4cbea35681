#include "transport/system/socket_scan.h"

#include <dirent.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>

#include <charconv>
#include <string_view>

#include "transport/system/interfaces.h"

namespace headrace::transport {

std::vector<SocketState> scan_sockets(
    const std::function<bool(int fd, const Endpoint& peer)>& is_own) {
  constexpr int kSmallMessagesBytes = 4096;
  constexpr unsigned kAcknowledgedWithinMs = 3'000, kSentWithinMs = 500;
  std::vector<SocketState> sockets;
  for (const int fd : list_descriptors()) {
    tcp_info info{};
    socklen_t size = sizeof info;
    int queued = 0;
    if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) continue;
    Endpoint peer = socket_end(fd, ::getpeername);
    if (!is_own(fd, peer) || ::ioctl(fd, SIOCOUTQ, &queued) != 0) continue;
    const bool has_backlog = queued > kSmallMessagesBytes;
    // A peer that does not read still acknowledges the probes of its closed window.
    const bool moves = info.tcpi_unacked > 0 ? info.tcpi_last_ack_recv < kAcknowledgedWithinMs
                                             : info.tcpi_last_data_sent < kSentWithinMs;
    sockets.push_back({fd, std::move(peer), Micros{info.tcpi_rtt}, info.tcpi_bytes_acked,
                       has_backlog, has_backlog && moves, queued == 0});
  }
  return sockets;
}

std::vector<int> list_descriptors() {
  std::vector<int> all;
  DIR* const folder = ::opendir("/proc/self/fd");
  if (folder == nullptr) return all;
  while (const auto* const entry = ::readdir(folder)) {
    const std::string_view name(entry->d_name);
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    if (fd >= 0) all.push_back(fd);
  }
  ::closedir(folder);
  return all;
}

}  // namespace headrace::transport
