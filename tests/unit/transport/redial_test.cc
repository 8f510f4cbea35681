// libzmq stops redialling after a protocol error. Nodes and clients must go on.
#include <zmq.hpp>

#include "tests/unit/transport/support.h"
#include "transport/client_channel.h"
#include "transport/redial_watch.h"

using namespace headrace;
using namespace headrace::transport;
using namespace headrace::transport::test;

namespace {

// On a busy machine, the refusal sometimes arrives before zmq_connect() has returned. The DEALER is
// then replaced only after the wait for its first frame.
constexpr auto kRedialDeadline = kFirstDataFrameWithin + kDeadline;

// A ZeroMQ server with another security mechanism, which makes every handshake fail.
class ForeignServer final {
 public:
  explicit ForeignServer(std::uint16_t at = 0) {
    socket_.set(zmq::sockopt::plain_server, true);
    REQUIRE(zmq_socket_monitor(socket_.handle(), "inproc://ends", ZMQ_EVENT_DISCONNECTED) == 0);
    ends_.connect("inproc://ends");
    socket_.bind(Endpoint{"127.0.0.1", at}.text());
    endpoint = Endpoint::parse(socket_.get(zmq::sockopt::last_endpoint)).value();
  }
  ~ForeignServer() { zmq_socket_monitor(socket_.handle(), nullptr, 0); }

  // The number of handshakes that have failed so far.
  int refused() {
    for (zmq::message_t part; ends_.recv(part, zmq::recv_flags::dontwait);) {
      refused_ += part.more() ? 0 : 1;
    }
    return refused_;
  }

  Endpoint endpoint;

 private:
  zmq::context_t context_;
  zmq::socket_t socket_{context_, zmq::socket_type::router};
  zmq::socket_t ends_{context_, zmq::socket_type::pair};
  int refused_ = 0;
};

}  // namespace

TEST_CASE("a node dials again after a protocol error, on both lanes and whatever it sent before") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  std::optional<Transport> peer(open_node(2));
  const auto at = peer->control_endpoint();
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
    const auto delivered = [&] {
      send();
      return theirs.mail.size() >= frames;
    };
    return turn_until(*peer, theirs, delivered, kRedialDeadline);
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
  std::optional<Transport> peer(open_node(2));
  const auto at = peer->control_endpoint();
  peer.reset();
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
  peer.emplace(open_node(2, at.port));
  Inbox theirs;
  REQUIRE(turn_until(*peer, theirs, [&] { return theirs.mail.size() == queued; }));
  CHECK(theirs.mail.front().frame.bytes() == "0");
}

TEST_CASE("a client dials again after a protocol error, on both lanes") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  std::optional<ForeignServer> foreign(std::in_place);
  const auto at = foreign->endpoint;
  auto client = std::move(ClientChannel::open(at).value());
  REQUIRE(client.set_data_endpoint(at));
  CHECK(client.connect(kDeadline).error().code == Code::kUnreachable);
  const auto end = std::chrono::steady_clock::now() + kDeadline;
  while (foreign->refused() < 2) {
    REQUIRE(std::chrono::steady_clock::now() < end);
    static_cast<void>(client.recv(Millis{10}));
  }
  foreign.reset();
  auto node = open_node(1, at.port);
  Inbox inbox;
  const auto delivered = [&] {
    Bytes frame = "hello";
    static_cast<void>(client.send(lane, frame, Millis{0}));
    return !inbox.mail.empty();
  };
  CHECK(turn_until(node, inbox, delivered, kRedialDeadline));
  CHECK(turn_until(node, inbox, [&] { return client.connect(Millis{10}).has_value(); }));
}

TEST_CASE("a DEALER whose first frame stays queued is given up, and one that has sent it is not") {
  using std::chrono::seconds;
  auto node = open_node(1);
  const bool listens = GENERATE(false, true);
  const auto at = listens ? node.control_endpoint() : open_node(2).control_endpoint();
  zmq::context_t context;
  auto dealer = std::move(
      make_dealer(context, Lane::kControl, RoutingId::peer(node_id(3), 0), Threads::kShared)
          .value());
  REQUIRE(dial(dealer, at));
  RedialWatch watch(Lane::kControl);
  Bytes frame = "first";
  REQUIRE(watch.put(dealer, frame) == Put::kDone);
  Inbox inbox;
  if (listens) REQUIRE(turn_until(node, inbox, [&] { return !inbox.mail.empty(); }));
  CHECK_FALSE(watch.has_given_up(dealer, seconds{4}));
  CHECK(watch.has_given_up(dealer, seconds{5}) == !listens);
}
