// libzmq stops redialling after a protocol error. Nodes and clients must go on.
#include <zmq.hpp>

#include "tests/unit/transport/secure_support.h"
#include "transport/client_channel.h"
#include "transport/dialling/redial_watch.h"

using namespace headrace;
using namespace headrace::transport;
using namespace headrace::transport::test;

namespace {

// A ZeroMQ server with another security mechanism, which makes every handshake fail.
class ForeignServer final {
 public:
  explicit ForeignServer(std::uint16_t at) {
    socket_.set(zmq::sockopt::plain_server, true);
    REQUIRE(zmq_socket_monitor(socket_.handle(), "inproc://ends", ZMQ_EVENT_DISCONNECTED) == 0);
    ends_.connect("inproc://ends");
    socket_.bind(Endpoint{"127.0.0.1", at}.text());
  }
  ~ForeignServer() { zmq_socket_monitor(socket_.handle(), nullptr, 0); }

  // The number of handshakes that have failed so far.
  int refused() {
    for (zmq::message_t part; ends_.recv(part, zmq::recv_flags::dontwait);) {
      refused_ += part.more() ? 0 : 1;
    }
    return refused_;
  }

 private:
  zmq::context_t context_;
  zmq::socket_t socket_{context_, zmq::socket_type::router};
  zmq::socket_t ends_{context_, zmq::socket_type::pair};
  int refused_ = 0;
};

}  // namespace

TEST_CASE("a node dials again after a protocol error, on both lanes and whatever it sent before") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  std::optional<Transport> peer(open_node(2, at.port));
  auto node = open_node(1);
  const auto link = node.open_link(at, at).value();
  Inbox ours;
  const auto send = [&] {
    Bytes frame = "hello";
    node.send(link, lane, frame);
    node.poll(Millis{1}, ours);
  };
  const auto delivers = [&](std::size_t frames) {
    Inbox theirs;
    return turn_until(*peer, theirs, [&] {
      send();
      return theirs.mail.size() >= frames;
    });
  };
  REQUIRE(delivers(20));
  peer.reset();
  {
    ForeignServer foreign(at.port);
    REQUIRE(turn_until(node, ours, [&] {
      send();
      return foreign.refused() >= 2;
    }));
  }
  peer.emplace(open_node(2, at.port));
  CHECK(delivers(1));
}

TEST_CASE("a DEALER that is really full keeps its frames") {
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  auto node = open_node(1);
  const auto link = node.open_link(at, at).value();
  std::size_t queued = 0;
  for (Bytes frame = "0"; node.send(link, Lane::kData, frame) == Sent::kQueued;) {
    frame = std::to_string(++queued);
  }
  Inbox ours;
  const auto looked_twice = std::chrono::steady_clock::now() + Millis{1200};
  REQUIRE(turn_until(node, ours, [&] { return std::chrono::steady_clock::now() > looked_twice; }));
  CHECK(ours.room.empty());
  auto peer = open_node(2, at.port);
  Inbox theirs;
  REQUIRE(turn_until(peer, theirs, [&] { return theirs.mail.size() == queued; }));
  CHECK(theirs.mail.front().frame.bytes() == "0");
}

TEST_CASE("a client dials again after a protocol error, on both lanes") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  std::optional<ForeignServer> foreign(std::in_place, at.port);
  // Both lanes have one routing ID. At one port, the later connection would silence the earlier one.
  const ReservedPort elsewhere;
  const bool is_control = lane == Lane::kControl;
  auto client = std::move(ClientChannel::open(is_control ? at : loopback(elsewhere)).value());
  REQUIRE(client.set_data_endpoint(is_control ? loopback(elsewhere) : at));
  Bytes first = "first";  // The data lane is dialled by its first frame.
  static_cast<void>(client.send(Lane::kData, first, Millis{0}));
  CHECK(client.connect(kDeadline).error().code == Code::kUnreachable);
  const auto end = std::chrono::steady_clock::now() + kDeadline;
  while (foreign->refused() < 1) {
    REQUIRE(std::chrono::steady_clock::now() < end);
    static_cast<void>(client.recv(Millis{10}));
  }
  foreign.reset();
  auto node = open_node(1, at.port);
  Inbox inbox;
  CHECK(turn_until(node, inbox, [&] {
    Bytes frame = "hello";
    static_cast<void>(client.send(lane, frame, Millis{0}));
    return !inbox.mail.empty();
  }));
  if (is_control)
    CHECK(turn_until(node, inbox, [&] { return client.connect(Millis{10}).has_value(); }));
}

TEST_CASE("a DEALER whose first frame stays queued is given up, unless that would lose data") {
  using std::chrono::seconds;
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  const bool visited = GENERATE(false, true);
  const bool listens = GENERATE(false, true);
  CAPTURE(lane, visited, listens);
  auto node = open_node(1);
  const ReservedPort nobody;
  zmq::context_t context;
  auto dealer =
      make_dealer(context, lane, RoutingId::peer(node_id(3), 0), Threads::kShared).value();
  if (visited) prepare_after_exchange(dealer, *secured(3).credential, std::nullopt);
  const auto at = listens ? node.control_endpoint() : loopback(nobody);
  auto watch = RedialWatch::dial(context, dealer, lane, at).value();
  Bytes frame = "first";
  REQUIRE(watch.put(dealer, frame) == Put::kDone);
  Inbox inbox;
  if (listens) REQUIRE(turn_until(node, inbox, [&] { return !inbox.mail.empty(); }));
  CHECK_FALSE(watch.has_given_up(dealer, seconds{4}));
  const bool given_up = !listens && (visited || lane == Lane::kControl);
  CHECK(watch.has_given_up(dealer, seconds{5}) == given_up);
  CHECK(watch.has_given_up(dealer, std::chrono::hours{1}) == given_up);
}

TEST_CASE("a DEALER is given up after a protocol error, although it has an unread message") {
  using namespace std::string_view_literals;
  const RawListener server;
  zmq::context_t context;
  auto dealer =
      make_dealer(context, Lane::kData, RoutingId::peer(node_id(3), 0), Threads::kShared).value();
  auto watch = RedialWatch::dial(context, dealer, Lane::kData, server.at).value();
  const auto connection = server.accept();
  // ZMTP 1.0: an empty routing id, a message, and a frame with the invalid length 0.
  REQUIRE(tcp_send(connection, "\1\0\2\0m\0"sv));
  REQUIRE(is_closed(connection));
  // Until the DEALER is next asked for its state, this frame may still enter the dead queue.
  Bytes frame = "lost";
  watch.put(dealer, frame);
  CHECK(turn_all({}, [&] { return watch.has_given_up(dealer, kRedialAfterError); }));
}
