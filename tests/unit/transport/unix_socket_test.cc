// The data lane over Unix sockets, and each way back to TCP. The cases with another user need root.
#include "transport/unix/unix_socket.h"

#include <poll.h>
#include <sys/resource.h>

#include <future>
#include <thread>

#include "headrace/limits/messages.h"
#include "tests/unit/transport/other_user.h"
#include "tests/unit/transport/secure_support.h"
#include "transport/turn_share.h"
#include "transport/unix/unix_listener.h"

namespace headrace::transport::test {
namespace {

Transport open_near(std::uint64_t number, Endpoint at = {"127.0.0.1", 0}) {
  return open_transport({.node = node_id(number), .listen = std::move(at), .unix_sockets = true});
}

bool becomes_readable(const Descriptor& socket) {
  pollfd item{socket.get(), POLLIN, 0};
  return ::poll(&item, 1, wait_ms(kDeadline)) == 1;
}

// All bytes until the other end closes. Nothing if the other end does not close.
std::optional<Bytes> read_to_end(const Descriptor& socket) {
  Bytes bytes;
  while (becomes_readable(socket)) {
    if (!tcp_receive(socket, bytes, bytes.size() + 4096)) return bytes;
  }
  return std::nullopt;
}

// No two frames of a test are equal, and a byte in the wrong place changes a frame.
Bytes numbered_frame(std::size_t number, std::size_t size) {
  Bytes frame(size, '\0');
  for (std::size_t i = 0; i < size; ++i) frame[i] = static_cast<char>((number + i) % 251);
  return frame;
}

// One link over loopback, and the frames that it has taken.
struct DataLink {
  DataLink(Transport& sender, Transport& receiver)
      : from(sender),
        to(receiver),
        link(sender
                 .open_link({"127.0.0.1", receiver.control_endpoint().port},
                            Endpoint{"127.0.0.1", receiver.data_endpoint().port})
                 .value()) {}

  Sent send(std::size_t size) {
    auto frame = numbered_frame(sizes.size(), size);
    const auto outcome = from.send(link, Lane::kData, frame);
    if (outcome == Sent::kQueued) sizes.push_back(size);
    return outcome;
  }
  // Whether all frames arrive, unchanged and in order.
  bool delivers() {
    const auto all_there = [&] {
      from.poll(Millis{0}, at_sender);
      return inbox.mail.size() >= sizes.size();
    };
    if (!turn_until(to, inbox, all_there) || inbox.mail.size() != sizes.size()) return false;
    for (std::size_t i = 0; i < sizes.size(); ++i) {
      const auto& mail = inbox.mail[i];
      if (mail.lane != Lane::kData || mail.frame.bytes() != numbered_frame(i, sizes[i]))
        return false;
    }
    return true;
  }
  // Only a DEALER has a routing id.
  bool came_over_tcp() const { return inbox.mail.back().from != RoutingId::nameless(); }

  Transport& from;
  Transport& to;
  LinkId link;
  std::vector<std::size_t> sizes;
  Inbox at_sender, inbox;
};

TEST_CASE("frames of every size cross a Unix socket unchanged and in order") {
  const Endpoint at = GENERATE(Endpoint{"127.0.0.1", 0}, Endpoint{"*", 0});
  auto a = open_near(1);
  auto b = open_near(2, at);
  DataLink route(a, b);
  // The first sizes put a length across the end of the receiver's buffer.
  for (const std::size_t size : {8186UL, 0UL, 1UL, 8192UL, 100UL, limits::kFrameBytes, 33UL})
    REQUIRE(route.send(size) == Sent::kQueued);
  CHECK(route.delivers());
  CHECK_FALSE(route.came_over_tcp());
  CHECK(metric(a, "sockets_unix") == 1);
  CHECK(metric(b, "connections_incoming") == 1);
  a.close_link(route.link);
  CHECK(metric(a, "sockets_unix") == 0);
  CHECK(turn_until(b, route.inbox, [&] { return metric(b, "connections_incoming") == 0; }));
}

// Takes a lane's whole time for each frame.
class SlowInbox final : public TransportEvents {
 public:
  explicit SlowInbox(Inbox& inbox) : inbox_(inbox) {}
  void on_frame(Lane lane, const RoutingId& from, Frame frame, const Origin& origin) override {
    std::this_thread::sleep_for(TurnShare::kTime);
    inbox_.on_frame(lane, from, std::move(frame), origin);
  }
  void on_room(LinkId /*link*/, Lane /*lane*/) override {}

 private:
  Inbox& inbox_;
};

TEST_CASE("a turn ends when its frames have used up its time, and the next turn goes on") {
  const bool is_unix = GENERATE(false, true);
  auto a = is_unix ? open_near(1) : open_node(1);
  auto b = open_near(2);
  DataLink route(a, b);
  constexpr std::size_t kFrames = 8;
  while (route.sizes.size() < kFrames)
    REQUIRE(route.send(TurnShare::kBytesPerReading) == Sent::kQueued);
  SlowInbox slow(route.inbox);
  const auto end = steady_now() + kDeadline;
  while (route.inbox.mail.size() < kFrames && steady_now() < end) {
    a.poll(Millis{0}, route.at_sender);
    const auto before = route.inbox.mail.size();
    const bool more = b.poll(Millis{20}, slow).more;
    const auto taken = route.inbox.mail.size() - before;
    REQUIRE(taken <= 1);
    if (taken == 1 && route.inbox.mail.size() < kFrames) CHECK(more);
  }
  CHECK(route.delivers());
  CHECK(route.came_over_tcp() != is_unix);
}

TEST_CASE("Unix sockets take turns if a turn has time for only one frame") {
  auto a = open_near(1);
  auto b = open_near(2);
  auto receiver = open_near(3);
  DataLink first(a, receiver), second(b, receiver);
  for (DataLink* route : {&first, &second}) {
    REQUIRE(route->send(1) == Sent::kQueued);
    REQUIRE(route->delivers());
  }
  // A send writes to the socket at once, so all frames have arrived. Their sizes show the sender.
  constexpr std::size_t kEach = 3;
  for (std::size_t i = 0; i < kEach; ++i) {
    REQUIRE(first.send(TurnShare::kBytesPerReading) == Sent::kQueued);
    REQUIRE(second.send(TurnShare::kBytesPerReading + 1) == Sent::kQueued);
  }
  Inbox inbox;
  SlowInbox slow(inbox);
  for (std::size_t turn = 0; turn < 2 * kEach; ++turn) {
    receiver.poll(kDeadline, slow);
    REQUIRE(inbox.mail.size() == turn + 1);
    if (turn > 0) CHECK(inbox.mail[turn].frame.size() != inbox.mail[turn - 1].frame.size());
  }
}

TEST_CASE("a Unix socket that is not read becomes full, and loses nothing") {
  auto a = open_near(1);
  auto b = open_near(2);
  DataLink route(a, b);
  route.send(1);
  REQUIRE(route.delivers());
  while (route.send(50'000) == Sent::kQueued) REQUIRE(route.sizes.size() < 1'000);
  CHECK(route.sizes.size() > std::size_t{limits::kDataFrames});
  a.poll(Millis{0}, route.at_sender);
  CHECK(route.at_sender.room.empty());
  CHECK(route.delivers());
  CHECK(route.at_sender.room == std::vector{std::pair(route.link, Lane::kData)});
  CHECK(route.send(1) == Sent::kQueued);
  CHECK(route.delivers());
  CHECK_FALSE(route.came_over_tcp());
}

TEST_CASE("a closing transport empties a Unix socket's queue, whatever other peers do") {
  auto a = open_near(1);
  auto b = open_near(2);
  auto stopped = open_near(3);
  DataLink before(a, stopped);
  DataLink route(a, b);
  DataLink after(a, stopped);
  for (DataLink* each : {&before, &route, &after}) {
    for (int i = 0; i < 4; ++i) each->send(limits::kFrameBytes);
  }
  auto closed = std::async(std::launch::async, [&] { a.close(2 * kDeadline); });
  CHECK(turn_until(b, route.inbox, [&] { return route.inbox.mail.size() == 4; }));
  CHECK(turn_until(stopped, after.inbox, [&] { return after.inbox.mail.size() == 8; }));
  closed.get();
  CHECK(route.delivers());
}

TEST_CASE("a frame that has to wait for a Unix socket ends the wait of the transport's thread") {
  // As a publisher does while the loop waits.
  struct SendsDuringWait final : TransportEvents {
    explicit SendsDuringWait(DataLink& used) : route(used) {}
    void on_frame(Lane, const RoutingId&, Frame, const Origin&) override {}
    void on_room(LinkId, Lane) override {}
    void on_wait() override { route.send(100); }
    DataLink& route;
  };
  auto a = open_near(1);
  auto b = open_near(2);
  DataLink route(a, b);
  SendsDuringWait events(route);
  CHECK(a.poll(kDeadline, events).woken);
  CHECK(route.delivers());
}

TEST_CASE("two nodes with the same port on different addresses have different Unix sockets") {
  auto b = open_near(2);
  CHECK(unix_connect(b.data_endpoint()));
  CHECK_FALSE(unix_connect({"127.0.0.2", b.data_endpoint().port}));
  // A node on all addresses is not taken for a node of another machine. Nothing is sent there.
  auto everywhere = open_near(3, {"*", 0});
  CHECK_FALSE(unix_connect({"203.0.113.7", everywhere.data_endpoint().port}));
}

TEST_CASE("the data lane uses TCP unless both nodes have Unix sockets") {
  auto near = open_near(1);
  auto far = open_node(2);
  DataLink there(near, far);
  DataLink back(far, near);
  for (DataLink* route : {&there, &back}) {
    route->send(100);
    REQUIRE(route->delivers());
    CHECK(route->came_over_tcp());
  }
}

TEST_CASE("a node with a credential neither listens on a Unix socket nor dials one") {
  const auto mode = GENERATE(Mode::kSecureMigrating, Mode::kPlainMigrating);
  auto a = open_transport({.node = node_id(1), .security = secured(1, mode), .unix_sockets = true});
  auto b = open_near(2);
  CHECK_FALSE(unix_connect(a.data_endpoint()));
  DataLink route(a, b);
  REQUIRE(turn_until(a, route.at_sender, [&] { return route.send(100) == Sent::kQueued; }));
  REQUIRE(route.delivers());
  CHECK(route.came_over_tcp());
}

TEST_CASE("peers beyond the limit of Unix connections use TCP, and lose nothing") {
  auto a = open_near(1);
  auto b = open_near(2);
  for (std::size_t i = 0; i <= limits::kUnixConnections; ++i) {
    DataLink route(a, b);
    for (int frame = 0; frame < limits::kDataFrames; ++frame) route.send(100);
    REQUIRE(route.delivers());
    CHECK(route.came_over_tcp() == (i == limits::kUnixConnections));
  }
  CHECK(a.stats().unix_sockets == limits::kUnixConnections);
}

TEST_CASE("frames take TCP if the listener of a Unix socket does not answer") {
  auto a = open_near(1);
  auto b = open_node(2);
  const auto silent = unix_listen(b.data_endpoint());
  REQUIRE(silent);
  DataLink route(a, b);
  while (route.send(100) == Sent::kQueued) REQUIRE(route.sizes.size() < 1'000);
  CHECK(a.stats().unix_sockets == 1);
  REQUIRE(route.delivers());
  CHECK(route.came_over_tcp());
  CHECK(turn_until(a, route.at_sender, [&] { return !route.at_sender.room.empty(); }));
}

TEST_CASE("a link goes on over TCP after its Unix socket has ended within a frame") {
  auto a = open_near(1);
  auto b = open_node(2);
  const auto listener = unix_listen(b.data_endpoint());
  DataLink route(a, b);
  route.send(limits::kFrameBytes);  // More than the kernel takes before anybody reads.
  route.send(100);
  {
    const Descriptor socket(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    REQUIRE(tcp_send(socket, {&kUnixAdmitted, 1}));
    a.poll(Millis{0}, route.at_sender);
    REQUIRE(becomes_readable(socket));
  }
  REQUIRE(route.delivers());
  CHECK(route.came_over_tcp());
}

TEST_CASE("a Unix connection that announces too large a frame is closed") {
  auto node = open_near(1);
  const auto socket = unix_connect(node.data_endpoint());
  Inbox inbox;
  // One frame in single bytes, and then the length 2 MiB + 1.
  for (const char byte : BytesView("\0\0\0\2ok\0\x20\0\1", 10)) {
    REQUIRE(tcp_send(socket, {&byte, 1}));
    node.poll(Millis{1}, inbox);
  }
  REQUIRE(turn_until(node, inbox, [&] {
    return !inbox.mail.empty() && metric(node, "connections_incoming") == 0;
  }));
  CHECK(read_to_end(socket) == Bytes(1, kUnixAdmitted));
  REQUIRE(inbox.mail.size() == 1);
  CHECK(inbox.mail[0].frame.bytes() == "ok");
}

TEST_CASE("a Unix socket does not admit another user") {
  if (!OtherUser::is_possible()) return;
  auto node = open_near(1);
  // unix_connect() would hang up by itself, so the child borrows the address from a connection.
  SocketAddress name{.size = sizeof(sockaddr_storage)};
  REQUIRE(::getpeername(unix_connect(node.data_endpoint()).get(),
                        reinterpret_cast<sockaddr*>(&name.bytes), &name.size) == 0);
  CHECK(OtherUser([&] {
          const Descriptor socket(::socket(AF_UNIX, SOCK_STREAM, 0));
          return ::connect(socket.get(), name.get(), name.size) == 0 && read_to_end(socket) == "";
        }).succeeds());
}

TEST_CASE("another user who holds the name of a Unix socket receives nothing") {
  if (!OtherUser::is_possible()) return;
  auto a = open_near(1);
  auto b = open_node(2);
  std::array<int, 2> ends{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
  const Descriptor here(ends[0]);
  const Descriptor there(ends[1]);
  const OtherUser holder([&] {
    const auto listener = unix_listen(b.data_endpoint());
    if (!listener || !tcp_send(there, "listens") || !becomes_readable(listener)) return false;
    const Descriptor socket(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    tcp_send(socket, {&kUnixAdmitted, 1});
    return read_to_end(socket) == "";
  });
  REQUIRE(becomes_readable(here));
  DataLink route(a, b);
  route.send(100);
  CHECK(a.stats().unix_sockets == 0);
  REQUIRE(route.delivers());
  CHECK(route.came_over_tcp());
  CHECK(holder.succeeds());
}

TEST_CASE("a forked child keeps no Unix socket of its parent's nodes") {
  const auto count = [] {
    int sockets = 0;
    for (int fd = 0; fd < 1'024; ++fd) {
      int family = 0;
      socklen_t size = sizeof family;
      sockets += ::getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) == 0 && family == AF_UNIX;
    }
    return sockets;
  };
  const int before = count();
  auto a = open_near(1);
  auto b = open_near(2);
  DataLink route(a, b);
  route.send(100);
  REQUIRE(route.delivers());
  CHECK(count() == before + 4);  // Two listeners, and both ends of the connection.
  const pid_t child = ::fork();
  if (child == 0) ::_exit(count() == before ? 0 : 1);
  int status = -1;
  ::waitpid(child, &status, 0);
  CHECK(status == 0);
  route.send(100);
  CHECK(route.delivers());
  CHECK_FALSE(route.came_over_tcp());
}

// The undefined-behaviour sanitizer needs free descriptors for some of its checks.
#ifndef __SANITIZE_ADDRESS__
TEST_CASE("a Unix listener without a free descriptor accepts its connections later") {
  News news;
  auto node = open_node(1);  // Reserves a port for the name.
  UnixListener listener(unix_listen(node.data_endpoint()), news);
  const auto socket = unix_connect(node.data_endpoint());
  rlimit usual{};
  ::getrlimit(RLIMIT_NOFILE, &usual);
  const rlimit none{0, usual.rlim_max};
  node.close(Millis{0});  // No other thread must meet the limit.
  ::setrlimit(RLIMIT_NOFILE, &none);
  listener.serve(steady_now());
  ::setrlimit(RLIMIT_NOFILE, &usual);
  CHECK(listener.fd() == -1);
  REQUIRE(listener.next() != kNever);
  listener.serve(listener.next());
  CHECK(listener.fd() >= 0);
  CHECK(news.take().connected.size() == 1);
}
#endif

}  // namespace
}  // namespace headrace::transport::test
