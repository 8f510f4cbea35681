// Which user of this machine a connection belongs to. The cases with another user need root.
#include "transport/listening/local_users.h"

#include <unistd.h>

#include <functional>
#include <future>

#include "tests/unit/transport/other_user.h"
#include "tests/unit/transport/secure_support.h"

namespace headrace::transport::test {
namespace {

// A socket that blocks. No descriptor if this machine does not allow the address or the device.
Descriptor dial_from(const Endpoint& to, std::string_view device = {}) {
  const auto address = address_of(to).value();
  Descriptor socket(::socket(address.bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval patience{kDeadline.count(), 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  const bool bound =
      device.empty() || ::setsockopt(socket.get(), SOL_SOCKET, SO_BINDTODEVICE, device.data(),
                                     static_cast<socklen_t>(device.size())) == 0;
  if (!bound || ::connect(socket.get(), address.get(), address.size) != 0) return Descriptor();
  return socket;
}

Bytes short_frame(char flags, BytesView body) {
  return Bytes{flags, static_cast<char>(body.size())}.append(body);
}

Bytes zmtp_property(BytesView name, BytesView value) {
  Bytes property(1, static_cast<char>(name.size()));
  return property.append(name).append(3, '\0').append(1, static_cast<char>(value.size())) += value;
}

// Connects as a DEALER (ZeroMQ RFC 23), sends one frame, and hangs up at once. The connection claims
// to belong to no other user, through the properties from which the node reads the user.
bool send_once(const Endpoint& to, const RoutingId& id, BytesView text,
               std::string_view device = {}) {
  constexpr std::size_t kGreetingSize = 64;
  constexpr char kCommand = 4;
  Bytes greeting("\xff\0\0\0\0\0\0\0\0\x7f\x03\0NULL", 16);
  greeting.resize(kGreetingSize);
  const auto ready = "\5READY" + zmtp_property("Socket-Type", "DEALER") +
                     zmtp_property("Identity", id.raw()) + zmtp_property("__fd", "0") +
                     zmtp_property("User-Id", "1;0=;");
  const auto socket = dial_from(to, device);
  const auto receive = [&](std::size_t size) {
    Bytes bytes(size, '\0');
    const auto got = ::recv(socket.get(), bytes.data(), size, MSG_WAITALL);
    return std::cmp_equal(got, size) ? bytes : Bytes();
  };
  if (!tcp_send(socket, greeting + short_frame(kCommand, ready))) return false;
  const auto head = receive(kGreetingSize + 2);
  return !head.empty() && receive(static_cast<unsigned char>(head.back())).starts_with("\5READY") &&
         tcp_send(socket, short_frame(0, text));
}

struct Route {
  const char* listens;
  const char* dials;
};

// The routes that this machine has, of IPv4, IPv6, and IPv4 through an IPv6 socket at either end.
std::vector<Route> loopback_routes() {
  constexpr const char* kMapped = "::ffff:127.0.0.1";
  std::vector<Route> routes{{"127.0.0.1", "127.0.0.1"}, {"127.0.0.2", "127.0.0.2"}};
  if (Endpoint at{"::1", 0}; tcp_listen(at)) {
    routes.insert(
        routes.end(),
        {{"::1", "::1"}, {kMapped, "127.0.0.1"}, {"127.0.0.1", kMapped}, {kMapped, kMapped}});
  }
  return routes;
}

TEST_CASE("the kernel tells whose a local connection is, until the dialler closes it") {
  const auto route = GENERATE(from_range(loopback_routes()));
  const std::string device = GENERATE("", "lo");
  CAPTURE(route.listens, route.dials, device);
  const RawListener listener(route.listens);
  auto dialler = dial_from({route.dials, listener.at.port}, device);
  if (!dialler && !device.empty()) return;  // Old kernels let only root bind to a device.
  const auto accepted = listener.accept();
  const auto found = dialler_of(accepted.get());
  CHECK(found.kind == Dialler::Kind::kUser);
  CHECK(found.user == ::geteuid());
  CHECK(listener_at({route.dials, listener.at.port}) == ::geteuid());
  dialler = Descriptor();
  CHECK(dialler_of(accepted.get()).kind == Dialler::Kind::kGone);
}

TEST_CASE("nobody listens at an address that has been closed") {
  const ReservedPort reserved;
  const auto at = RawListener("127.0.0.1", reserved.port).at;
  CHECK_FALSE(listener_at(at));
}

TEST_CASE("a plain node knows another user over every kind of loopback connection") {
  if (!OtherUser::is_possible()) return;
  for (const auto& route : loopback_routes()) {
    Station node(1, Security{}, {route.listens, 0});
    for (const std::string_view device : {"", "lo"}) {
      CAPTURE(route.listens, route.dials, device);
      const Endpoint to{route.dials, node.address().port};
      node.inbox.mail.clear();
      REQUIRE(OtherUser([&] {
                return send_once(to, RoutingId::new_client(), "x", device);
              }).succeeds());
      REQUIRE(turn_all({&node}, [&] { return !node.inbox.mail.empty(); }));
      CHECK(node.inbox.mail[0].origin.other_user == kOtherUser);
      CHECK(node.inbox.mail[0].origin.admitted);
    }
  }
}

TEST_CASE("short connections of two users keep their users while descriptors are reused") {
  if (!OtherUser::is_possible()) return;
  constexpr std::size_t kEach = 500;
  Station node(1, Security{});
  const auto send_all = [to = node.address()](BytesView text) {
    std::size_t sent = 0;
    while (sent < kEach && send_once(to, RoutingId::new_client(), text)) ++sent;
    return sent == kEach;
  };
  const OtherUser other([&] { return send_all("other"); });
  auto own = std::async(std::launch::async, send_all, "own");
  // Each frame has its own deadline, because all connections together take long on a busy machine.
  std::size_t arrived = 0;
  while (arrived < 2 * kEach && turn_all({&node}, [&] { return node.inbox.mail.size() > arrived; }))
    arrived = node.inbox.mail.size();
  CHECK(arrived == 2 * kEach);
  CHECK(own.get());
  CHECK(other.succeeds());
  for (const auto& mail : node.inbox.mail)
    REQUIRE(mail.origin.other_user.value_or(0) == (mail.frame.bytes() == "own" ? 0 : kOtherUser));
}

TEST_CASE("a private node takes a node's frames only from the users that it admits") {
  if (!OtherUser::is_possible()) return;
  const bool admitted = GENERATE(false, true);
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  Station node(1, {.admitted_users = {0, admitted ? kOtherUser : kOtherUser + 1}});
  const auto to = lane == Lane::kControl ? node.address() : node.transport.data_endpoint();
  REQUIRE(OtherUser([&] {
            return send_once(to, RoutingId::peer(node_id(2), 0), "node") &&
                   send_once(to, RoutingId::new_client(), "client");
          }).succeeds());
  REQUIRE(turn_all({&node}, [&] {
    return node.has_received(lane, "client") &&
           (admitted ? node.has_received(lane, "node")
                     : node.has_logged("security.node_refused", std::to_string(kOtherUser)));
  }));
  CHECK(node.inbox.mail.size() == (admitted ? 2 : 1));
  for (const auto& mail : node.inbox.mail) CHECK(mail.origin.admitted == admitted);
}

}  // namespace
}  // namespace headrace::transport::test
