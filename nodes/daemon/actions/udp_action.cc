// `udp`: sends each event as a datagram, one line of JSON. Nobody need listen.
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/host_port.h"

namespace headrace::daemon {
namespace {

using Steady = std::chrono::steady_clock;

constexpr std::size_t kDatagram = 65'507;         // IPv4 takes no more
constexpr std::chrono::seconds kLookUpAgain{60};  // a name may move

class UdpAction final : public Action {
 public:
  explicit UdpAction(transport::Endpoint to) : to_(std::move(to)) {}
  ~UdpAction() override { close(); }

  Result<void> act(const ActionEvent& event, const ActionTurn&) override {
    const auto text = line(to_json(event)) + '\n';
    if (text.size() > kDatagram) {
      return fail(Code::kInvalid, "the event takes " + std::to_string(text.size()) +
                                      " bytes as JSON, more than fits in a UDP datagram");
    }
    if (auto ready = look_up(); !ready) return ready;
    const auto sent = ::sendto(fd_, text.data(), text.size(), MSG_NOSIGNAL,
                               reinterpret_cast<const sockaddr*>(&address_), address_size_);
    if (sent >= 0) return {};
    const int error = errno;
    close();
    return fail(Code::kUnreachable, "cannot send to " + to_.host + ": " + std::strerror(error));
  }

 private:
  Result<void> look_up() {
    const auto now = Steady::now();
    if (fd_ >= 0 && now < good_until_) return {};
    close();
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_DGRAM;
    addrinfo* found = nullptr;
    const int error =
        ::getaddrinfo(to_.host.c_str(), std::to_string(to_.port).c_str(), &wanted, &found);
    if (error != 0) {
      return fail(Code::kUnreachable, "cannot find " + to_.host + ": " + ::gai_strerror(error));
    }
    fd_ = ::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    std::memcpy(&address_, found->ai_addr, found->ai_addrlen);
    address_size_ = found->ai_addrlen;
    ::freeaddrinfo(found);
    if (fd_ < 0)
      return fail(Code::kFull, std::string("cannot create a socket: ") + std::strerror(errno));
    good_until_ = now + kLookUpAgain;
    return {};
  }

  void close() {
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }

  const transport::Endpoint to_;
  int fd_ = -1;
  sockaddr_storage address_{};
  socklen_t address_size_ = 0;
  Steady::time_point good_until_{};
};

}  // namespace

Result<std::unique_ptr<Action>> make_udp(KeyValues& settings, const ActionPlace&) {
  auto to = parse_host_port(settings.required("to"));
  if (!to) settings.refuse(to.error().message);
  if (auto good = settings.done(); !good) return fail(good.error());
  return std::make_unique<UdpAction>(std::move(*to));
}

}  // namespace headrace::daemon
