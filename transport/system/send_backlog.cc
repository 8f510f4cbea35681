#include "transport/system/send_backlog.h"

#include <dirent.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <charconv>
#include <string_view>

#include "transport/system/interfaces.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

std::vector<SendBacklog> send_backlogs() {
  constexpr int kSmallMessagesBytes = 4096;
  constexpr unsigned kAcknowledgedWithinMs = 3'000, kSentWithinMs = 500;
  std::vector<SendBacklog> backlogs;
  for (const int fd : list_descriptors()) {
    tcp_info info{};
    socklen_t size = sizeof info;
    int queued = 0;
    if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        ::ioctl(fd, SIOCOUTQ, &queued) != 0 || queued <= kSmallMessagesBytes)
      continue;
    // A peer that does not read still acknowledges the probes of its closed window.
    const bool advances = info.tcpi_unacked > 0 ? info.tcpi_last_ack_recv < kAcknowledgedWithinMs
                                                : info.tcpi_last_data_sent < kSentWithinMs;
    backlogs.push_back({fd, socket_end(fd, ::getpeername), info.tcpi_bytes_acked, advances});
  }
  return backlogs;
}

Nanos longest_round_trip() {
  Nanos longest{};
  for (const int fd : list_descriptors()) longest = std::max(longest, tcp_counts(fd).round_trip);
  return longest;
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
