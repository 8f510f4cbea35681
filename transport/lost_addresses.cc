#include "transport/lost_addresses.h"

#include <sys/socket.h>

#include <algorithm>

#include "transport/system/interfaces.h"
#include "transport/system/socket_scan.h"

namespace headrace::transport {
namespace {

bool holds(const auto& list, const auto& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

}  // namespace

void end_connections(const std::vector<std::string>& lost, const std::vector<Endpoint>& dialled) {
  for (const int fd : list_descriptors()) {
    if (holds(lost, socket_end(fd, ::getsockname).host) &&
        holds(dialled, socket_end(fd, ::getpeername)))
      ::shutdown(fd, SHUT_RDWR);
  }
}

}  // namespace headrace::transport
