// The limits on incoming connections, and descriptors that are reused.
#include "transport/listening/connections.h"

#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <deque>
#include <thread>

#include "headrace/limits/security.h"
#include "tests/unit/transport/other_user.h"
#include "tests/unit/transport/secure_support.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/client_channel.h"

namespace headrace::transport::test {
namespace {

constexpr MonoTime kAccepted{std::chrono::hours(1)};

// Lowers the limit of open files while it exists.
class FileLimit {
 public:
  explicit FileLimit(rlim_t files) {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit lowered{files, before_.rlim_max};
    ::setrlimit(RLIMIT_NOFILE, &lowered);
  }
  ~FileLimit() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  FileLimit(const FileLimit&) = delete;
  FileLimit& operator=(const FileLimit&) = delete;

 private:
  rlimit before_{};
};

struct Incoming {
  struct Ends {
    Descriptor dialler;
    Descriptor accepted;
    Connections::Source source;
  };

  // The diallers get high descriptors, so that only the accepted ends count against a low limit.
  Ends& accept() {
    Descriptor dialler(::fcntl(connect_to(listener.at).get(), F_DUPFD_CLOEXEC, 512));
    auto accepted = listener.accept();
    const int fd = accepted.get();
    connections.accepted(Lane::kControl, fd, listener.at.port, now);
    return open.emplace_back(
        Ends{std::move(dialler), std::move(accepted), {Lane::kControl, fd, connections.ticket()}});
  }
  bool hear(const Ends& ends, const trust::Certificate* certificate = nullptr) {
    return connections.heard(ends.source, client, certificate, now);
  }
  // As libzmq would send them.
  static void send_bytes(const Ends& ends, std::size_t count) {
    REQUIRE(tcp_send(ends.accepted, Bytes(count, 'x')));
    REQUIRE(turn_all({}, [&] { return tcp_counts(ends.accepted.get()).acknowledged >= count; }));
  }
  // As the dialler would send them, and libzmq would read them.
  static void receive_bytes(const Ends& ends, std::size_t count) {
    const auto wanted = tcp_counts(ends.accepted.get()).received + count;
    Bytes buffer(std::size_t{64} << 10, 'x');
    while (count > 0) {
      const auto sent =
          ::send(ends.dialler.get(), buffer.data(), std::min(count, buffer.size()), MSG_DONTWAIT);
      REQUIRE((sent > 0 || errno == EAGAIN));
      if (sent > 0) count -= static_cast<std::size_t>(sent);
      ::recv(ends.accepted.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
    }
    REQUIRE(turn_all({}, [&] {
      while (::recv(ends.accepted.get(), buffer.data(), buffer.size(), MSG_DONTWAIT) > 0) continue;
      return tcp_counts(ends.accepted.get()).received == wanted;
    }));
  }
  std::size_t check_bytes() {
    now += Connections::kBetweenByteChecks;
    return connections.limit_unauthenticated_bytes(now);
  }
  std::size_t enforce_with_file_limit(rlim_t files) {
    const FileLimit lowered(files);
    return connections.enforce_limits(now);
  }
  // The positions of the connections that have been shut down.
  std::vector<std::size_t> closed() const {
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < open.size(); ++i) {
      if (open[i].accepted && is_closed(open[i].accepted, Millis{0})) found.push_back(i);
    }
    return found;
  }

  MonoTime now = kAccepted;
  RawListener listener;
  Connections connections{true};
  RoutingId client = RoutingId::new_client();
  std::deque<Ends> open;
};

using Positions = std::vector<std::size_t>;

TEST_CASE_METHOD(Incoming, "a sender that a full window blocks learns of the closed connection") {
  Ends& ends = accept();
  receive_bytes(ends, std::size_t{8} << 20);
  Bytes buffer(std::size_t{64} << 10, 'x');
  const auto send = [&] {
    return ::send(ends.dialler.get(), buffer.data(), buffer.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  };
  for (int round = 0; round < 3; ++round) {  // A probe may still fill the rest of the window.
    while (send() > 0) continue;
    std::this_thread::sleep_for(Millis{250});
  }
  REQUIRE(check_bytes() == 1);
  while (::recv(ends.accepted.get(), buffer.data(), buffer.size(), MSG_DONTWAIT) > 0) continue;
  ends.accepted = Descriptor();
  CHECK(turn_all({}, [&] { return send() < 0 && errno != EAGAIN; }));
}

TEST_CASE_METHOD(Incoming, "beyond the limit of handshakes the oldest unfinished one is closed") {
  // The sizes are those of the greeting, of WELCOME, and of READY or ERROR in ZeroMQ RFC 26.
  send_bytes(accept(), 64 + 170 + 32);
  send_bytes(accept(), 64 + 170 + 12);
  while (open.size() < 1 + limits::kHandshakes) accept();
  CHECK(connections.enforce_limits(kAccepted) == 0);
  accept();
  CHECK(connections.enforce_limits(kAccepted) == 1);
  CHECK(closed() == Positions{1});
  CHECK(connections.enforce_limits(kAccepted) == 0);
}

TEST_CASE_METHOD(Incoming, "a crowd displaces neither the oldest handshakes nor the newest") {
  while (open.size() < limits::kHandshakes + 2) receive_bytes(accept(), 10);
  check_bytes();
  CHECK(connections.enforce_limits(now) == 2);
  CHECK(closed() == Positions{128, 129});
}

TEST_CASE_METHOD(Incoming, "a busy plain node closes no handshake that waits for its answer") {
  Connections plain(false);
  while (open.size() < limits::kHandshakes + 2) {
    const Ends& ends = accept();
    plain.accepted(Lane::kControl, ends.accepted.get(), listener.at.port, now);
    send_bytes(ends, 64);
    receive_bytes(ends, 64);
  }
  CHECK(plain.enforce_limits(now) == 0);
  for (int i = 0; i < 2; ++i) plain.limit_unauthenticated_bytes(now += Millis{10'000});
  CHECK(closed().empty());
}

TEST_CASE_METHOD(Incoming, "a handshake closes when its dialler has not replied for 3 s") {
  for (int i = 0; i < 3; ++i) send_bytes(accept(), 10);
  REQUIRE(tcp_send(open[2].dialler, "unread by a busy node"));
  REQUIRE(is_ready(open[2].accepted, POLLIN, kDeadline));
  check_bytes();
  for (const auto& expected : {Positions{}, Positions{0}, Positions{0}}) {
    now += Millis{2'000};
    receive_bytes(open[1], 10);
    check_bytes();
    CHECK(closed() == expected);
  }
}

TEST_CASE_METHOD(Incoming, "a frame that arrives slowly in full segments has not stalled") {
  for (int i = 0; i < 2; ++i) send_bytes(accept(), 64 + 170 + 32);
  for (int i = 0; i < 3; ++i) {
    receive_bytes(open[0], 1'400);
    receive_bytes(open[1], 100);
    connections.close_stalled(now += Millis{5'000});
  }
  CHECK(closed() == Positions{1});
}

TEST_CASE("a client waits for a busy node beyond its timeout only if it may") {
  const RawListener node;
  auto client = std::move(ClientChannel::open(node.at, {}, secured(2)).value());
  const auto exchange = node.accept();
  const auto offer = encode_offer({secured(1).credential->signed_certificate, 1, 2});
  REQUIRE(tcp_send(exchange, exchange_item(offer)));
  CHECK_THAT(client.connect(Millis{100}).error().message, Catch::Contains("the node is busy"));
  const auto until = steady_now() + Millis{100};
  const auto extended = client.connect(
      Millis{1}, [&] { return steady_now() >= until; }, true);
  CHECK_THAT(extended.error().message, Catch::Contains("interrupted"));
}

TEST_CASE_METHOD(Incoming, "beyond the limit of unauthenticated bytes the largest sender closes") {
  constexpr std::size_t kHello = 264;
  constexpr std::size_t kThird = limits::kUnauthenticatedBytes / 3;
  receive_bytes(accept(), kThird);
  receive_bytes(accept(), limits::kUnauthenticatedBytes - kThird - kHello);
  receive_bytes(accept(), kHello);
  CHECK(check_bytes() == 0);
  receive_bytes(open[2], 1);
  CHECK(check_bytes() == 1);
  CHECK(closed() == Positions{1});
  CHECK(check_bytes() == 0);
}

TEST_CASE_METHOD(Incoming, "the bytes of an authenticated peer are neither counted nor checked") {
  CHECK(connections.next_byte_check() == kNever);
  send_bytes(accept(), 64 + 170 + 32);
  CHECK(connections.next_byte_check() == now + Connections::kBetweenByteChecks);
  receive_bytes(open[0], limits::kUnauthenticatedBytes + 1);
  CHECK(check_bytes() == 0);
  CHECK(connections.next_byte_check() == kNever);
}

TEST_CASE("beyond the limit of refused users' connections the least used one is closed") {
  if (!OtherUser::is_possible()) return;
  const bool admitted = GENERATE(false, true);
  const RawListener listener;
  Connections connections(false, {0, admitted ? kOtherUser : kOtherUser + 1});
  std::deque<Descriptor> diallers;
  std::deque<Descriptor> accepted;
  const auto dial = [&] {
    // A socket belongs to the file system user of the thread that creates it.
    ::setfsuid(kOtherUser);
    diallers.push_back(tcp_connect(listener.at));
    ::setfsuid(0);
    const int fd = accepted.emplace_back(listener.accept()).get();
    connections.accepted(Lane::kControl, fd, listener.at.port, kAccepted);
    return connections.enforce_limits(kAccepted + 2 * kHandshakeTime);
  };
  while (accepted.size() < limits::kRefusedConnections) REQUIRE(dial() == 0);
  CHECK(dial() == (admitted ? 0 : 1));
  CHECK(is_closed(accepted.front(), Millis{0}) == !admitted);
}

TEST_CASE_METHOD(Incoming, "beyond half of the open files the least used connection is closed") {
  while (open.size() < 100) hear(accept());
  hear(open[0]);
  CHECK(enforce_with_file_limit(200) == 0);
  accept();
  CHECK(enforce_with_file_limit(200) == 1);
  CHECK(closed() == Positions{1});
}

TEST_CASE_METHOD(Incoming, "silent connections are closed before those that have sent a frame") {
  while (open.size() < 50) hear(accept());
  while (open.size() < 102) accept();
  CHECK(enforce_with_file_limit(200) == 2);
  CHECK(closed() == Positions{50, 51});
}

TEST_CASE_METHOD(Incoming, "unused connections and idle clients are closed before newcomers") {
  connections.heard(accept().source, RoutingId::peer(node_id(2), 0), nullptr, now);
  while (open.size() < 49) hear(accept());
  accept();
  now += Connections::kIdleAfter;
  hear(open[1]);
  while (open.size() < 103) accept();
  CHECK(enforce_with_file_limit(200) == 3);
  CHECK(closed() == Positions{2, 3, 49});
}

TEST_CASE_METHOD(Incoming, "revoking a key closes its connections, and names their clients") {
  const trust::Certificate revoked{public_key(2), "n2"};
  const trust::Certificate other{public_key(3), "n3"};
  CHECK(hear(accept(), &other));
  CHECK(hear(accept(), &revoked));
  CHECK_FALSE(hear(open[1], &revoked));
  CHECK(connections.close_keys({revoked.key}) == std::vector{client});
  CHECK(closed() == Positions{1});
}

TEST_CASE_METHOD(Incoming, "a late frame does not touch the connection that has its descriptor") {
  auto& first = accept();
  first.accepted = Descriptor();
  connections.ended(Lane::kControl, first.source.fd);
  const auto& second = accept();
  REQUIRE(second.source.fd == first.source.fd);
  CHECK_FALSE(hear(first));
  connections.close(first.source);
  CHECK(closed().empty());
  CHECK(hear(second));
  connections.close(second.source);
  CHECK(closed() == Positions{1});
}

TEST_CASE_METHOD(Incoming, "a descriptor that means another socket by now is not shut down") {
  const auto& ends = accept();
  const auto unrelated = connect_to(listener.at);
  REQUIRE(::dup2(unrelated.get(), ends.source.fd) == ends.source.fd);
  connections.close(ends.source);
  CHECK_FALSE(is_closed(unrelated, Millis{0}));
}

TEST_CASE_METHOD(Incoming, "a descriptor that means a file by now keeps the file's locks") {
  const auto& ends = accept();
  const Descriptor file(::memfd_create("locked", MFD_CLOEXEC));
  REQUIRE(::dup2(file.get(), ends.source.fd) == ends.source.fd);
  struct flock lock {};
  lock.l_type = F_WRLCK;
  REQUIRE(::fcntl(file.get(), F_SETLK, &lock) == 0);
  connections.close(ends.source);
  // Unlike F_GETLK, this command also reports the record locks of the calling process.
  REQUIRE(::fcntl(file.get(), F_OFD_GETLK, &lock) == 0);
  CHECK(lock.l_type == F_WRLCK);
}

// The undefined-behaviour sanitizer needs a free descriptor for some of its checks.
#ifndef __SANITIZE_ADDRESS__
rlim_t lowest_free_descriptor() {
  return static_cast<rlim_t>(Descriptor(::dup(STDERR_FILENO)).get());
}

TEST_CASE_METHOD(Incoming, "without free descriptors, only the right socket is shut down") {
  const auto& ends = accept();
  const Descriptor original(::dup(ends.source.fd));
  const auto unrelated = connect_to(listener.at);
  std::deque<Connections> tries;
  for (int i = 0; i < 100; ++i)
    tries.emplace_back(true).accepted(Lane::kControl, ends.source.fd, listener.at.port, now);
  std::atomic<bool> done{false};
  std::atomic<unsigned> reuses{0};
  {
    const FileLimit full(lowest_free_descriptor());
    std::thread other([&] {
      while (!done)
        ::syscall(SYS_dup3, ++reuses % 2 == 0 ? original.get() : unrelated.get(), ends.source.fd,
                  0);
      ::syscall(SYS_dup3, original.get(), ends.source.fd, 0);
    });
    for (auto& one : tries) {
      for (const unsigned seen = reuses; reuses == seen;) std::this_thread::yield();
      one.close(ends.source);
    }
    done = true;
    other.join();
    connections.close(ends.source);
  }
  CHECK_FALSE(is_closed(unrelated, Millis{0}));
  CHECK(closed() == Positions{0});
}

TEST_CASE("a node that has no descriptor to accept or check a connection says so") {
  Station node(1, Security{});
  const auto address = address_of(node.transport.control_endpoint()).value();
  const Descriptor dialler(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const rlim_t left = GENERATE(0U, 1U);
  const FileLimit lowered(lowest_free_descriptor() + left);
  REQUIRE(::connect(dialler.get(), address.get(), address.size) == 0);
  CHECK(turn_all({&node}, [&] { return node.has_logged("network.accept_failed", "ulimit -n"); }));
}
#endif

// Answers the handshake as a plain ROUTER (ZeroMQ RFC 23), and waits for the text.
bool receives(const Descriptor& connection, BytesView text) {
  using namespace std::string_literals;
  Bytes handshake = "\xff\0\0\0\0\0\0\0\0\x7f\3\0NULL"s;
  handshake.resize(64);
  REQUIRE(tcp_send(connection, handshake));
  Bytes received;
  const auto arrives = [&](BytesView wanted) {
    return turn_all({}, [&] {
      for (char byte = 0; ::recv(connection.get(), &byte, 1, MSG_DONTWAIT) == 1;) received += byte;
      return received.find(wanted) != Bytes::npos;
    });
  };
  return arrives("READY") && tcp_send(connection, "\4\34\5READY\13Socket-Type\0\0\0\6ROUTER"s) &&
         arrives(text);
}

TEST_CASE(
    "a client dials its data lane only for a frame, also after the node has closed the lane") {
  const auto node = open_node(1);
  const RawListener data;
  auto client = std::move(ClientChannel::open(node.control_endpoint()).value());
  REQUIRE(client.connect(kDeadline));
  REQUIRE(client.set_data_endpoint(data.at));
  const auto dials = [&] {
    REQUIRE(client.recv(2 * kFirstRedial + Millis{100}));
    return static_cast<bool>(data.accept(Millis{0}));
  };
  CHECK_FALSE(dials());
  Bytes frame = "first";
  REQUIRE(client.send(Lane::kData, frame, kDeadline));
  {
    const auto unanswered = data.accept();
    REQUIRE(client.recv(Millis{1'000}));  // The lane becomes idle, but its frame is still queued.
  }
  REQUIRE(client.recv(Millis{50}));
  REQUIRE(receives(data.accept(), "first"));
  // libzmq may redial once before the client has seen the end of the connection.
  if (dials()) CHECK_FALSE(dials());
  frame = "second";
  REQUIRE(client.send(Lane::kData, frame, kDeadline));
  CHECK(receives(data.accept(), "second"));
}

TEST_CASE("a client with a credential is told that the handshake of its data lane has failed") {
  Station node(1, secured(1));
  const RawListener data;
  auto client = std::move(ClientChannel::open(node.address(), {}, secured(2)).value());
  REQUIRE(turn_all({&node}, [&] { return client.connect(kDeadline).has_value(); }));
  REQUIRE(client.set_data_endpoint(data.at));
  Bytes frame = "lost";
  REQUIRE(client.send(Lane::kData, frame, kDeadline));
  REQUIRE(data.accept());
  CHECK(turn_all({}, [&] { return !client.recv(Millis{10}); }));
}

TEST_CASE("a client that resumes dialling follows its node's name, or keeps the last address") {
  const bool moves = GENERATE(true, false);
  const ReservedPort reserved;
  std::optional<Transport> node(open_node(1, reserved.port));
  const auto asked = std::make_shared<std::atomic<bool>>(false);
  const auto look_up = [asked, moves](const std::string&) {
    if (!asked->exchange(true)) return Resolver::Hosts{"127.0.0.1"};
    return moves ? Resolver::Hosts{"127.0.0.2"} : Resolver::Hosts{};
  };
  auto client = std::move(ClientChannel::open({"some.host", reserved.port}, look_up).value());
  REQUIRE(client.connect(kDeadline));
  node.reset();
  REQUIRE(turn_all({}, [&] { return !client.recv(Millis{10}); }));
  client.stop_dialling();
  const auto next = Transport::open(
      {.node = node_id(1), .listen = {moves ? "127.0.0.2" : "127.0.0.1", reserved.port}});
  REQUIRE(next);
  client.redial();
  CHECK(client.connect(kDeadline));
}

TEST_CASE("a client tries the new address of a name when a dial to the old address fails") {
  std::optional<RawListener> old(std::in_place);
  const auto port = old->at.port;
  const auto node = Transport::open({.node = node_id(1), .listen = {"127.0.0.2", port}});
  REQUIRE(node);
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  const auto look_up = [lookups](const std::string&) {
    return Resolver::Hosts{++*lookups == 1 ? "127.0.0.1" : "127.0.0.2"};
  };
  auto client = std::move(ClientChannel::open({"some.host", port}, look_up).value());
  while (*lookups < 2) REQUIRE(client.recv(kDeadline));  // Each answer ends the wait.
  old.reset();
  CHECK(client.connect(kDeadline));
}

TEST_CASE("a flood of idle connections is cut back, and members still get through") {
  const bool secure = GENERATE(false, true);
  Station node(1, secure ? secured(1) : Security{});
  Station member(2, secure ? secured(2) : Security{});
  std::vector<Descriptor> flood;
  REQUIRE(turn_all({&node}, [&] {
    // Only the node closes connections, so that a slow node also sees all of them at once.
    std::erase_if(flood, [](const Descriptor& socket) { return is_closed(socket, Millis{0}); });
    for (int i = 0; i < 16 && flood.size() < limits::kHandshakes + 64; ++i)
      flood.push_back(connect_to(node.transport.data_endpoint()));
    return node.has_logged("network.connection_limit", "too many");
  }));
  CHECK(metric(node.transport, "connections_evicted_total") > 0);
  CHECK(gets_through(member, member.link_to(node), node, "hello"));
}

}  // namespace
}  // namespace headrace::transport::test
