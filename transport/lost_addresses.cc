#include "transport/lost_addresses.h"

#include <dirent.h>
#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <string_view>

#include "transport/system/interfaces.h"

namespace headrace::transport {
namespace {

bool holds(const auto& list, const auto& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

}  // namespace

void end_connections(const std::vector<std::string>& lost, const std::vector<Endpoint>& dialled) {
  DIR* const folder = ::opendir("/proc/self/fd");
  if (folder == nullptr) return;
  while (const auto* const entry = ::readdir(folder)) {
    const std::string_view name(entry->d_name);
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    if (fd >= 0 && holds(lost, socket_end(fd, ::getsockname).host) &&
        holds(dialled, socket_end(fd, ::getpeername)))
      ::shutdown(fd, SHUT_RDWR);
  }
  ::closedir(folder);
}

}  // namespace headrace::transport
