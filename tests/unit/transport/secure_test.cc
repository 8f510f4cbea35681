// Links between secure nodes, and who is kept out of them.
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <deque>
#include <thread>

#include "headrace/limits/messages.h"
#include "tests/unit/transport/secure_support.h"
#include "transport/certificates/certificate_exchange.h"

namespace headrace::transport::test {
namespace {

// Makes the given offer, and claims to admit everybody.
class FalseCertificateServer final {
 public:
  explicit FalseCertificateServer(const ServerOffer& offer, std::uint16_t port = 0)
      : listener_("127.0.0.1", port), offer_(exchange_item(encode_offer(offer))) {}

  const Endpoint& address() const { return listener_.at; }
  // Returns the number of verdicts so far.
  int serve() {
    if (auto socket = listener_.accept(Millis{0}); socket && tcp_send(socket, offer_))
      visitors_.push_back(std::move(socket));
    for (const auto& socket : visitors_) {
      Bytes certificate;
      tcp_receive(socket, certificate, kExchangeItemBytes);
      if (!certificate.empty() &&
          tcp_send(socket, exchange_item(encode_verdict(Verdict::kAdmitted))))
        ++verdicts_;
    }
    return verdicts_;
  }

 private:
  RawListener listener_;
  Bytes offer_;
  std::vector<Descriptor> visitors_;
  int verdicts_ = 0;
};

// Sends on both lanes until the sender has logged why it cannot.
bool is_refused(Station& from, LinkId link, std::string_view why) {
  return turn_all({&from}, [&] {
    for (const auto lane : kBothLanes) REQUIRE(from.send(link, lane, "secret") == Sent::kFull);
    return from.has_logged("security.dial_refused", why);
  });
}

TEST_CASE("a secure lane is full during the visit, and then carries the sender's certificate") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  Station sender(1, secured(1));
  Station receiver(2, secured(2));
  const auto link = sender.link_to(receiver);
  Bytes frame = "first";
  REQUIRE(sender.transport.send(link, lane, frame) == Sent::kFull);
  CHECK(frame == "first");
  REQUIRE(turn_all({&sender}, [&] { return !sender.inbox.room.empty(); }));
  CHECK(sender.inbox.room == std::vector{std::pair{link, lane}});
  // The receiver reads each frame after a wait, when libzmq has taken the frame in advance.
  for (const Bytes& text : {frame, Bytes("second"), Bytes(limits::kFrameBytes, 'x')}) {
    REQUIRE(sender.send(link, lane, text) == Sent::kQueued);
    REQUIRE(turn_all({&receiver}, [&] { return receiver.has_received(lane, text); }));
    const auto& mail = receiver.inbox.mail.back();
    CHECK(mail.from.node() == node_id(1));
    REQUIRE(mail.origin.certificate != nullptr);
    CHECK(mail.origin.certificate->name == "n1");
  }
  sender.transport.close_link(link);
  if (lane == Lane::kControl)
    CHECK(turn_all({&receiver}, [&] { return receiver.inbox.ended == std::vector{node_id(1)}; }));
}

// HEADRACE_ROUNDS=50 makes 1,000 starts and stops.
TEST_CASE("an outsider who dials while a node starts and stops gets no frame through") {
  const char* const given = std::getenv("HEADRACE_ROUNDS");
  const int starts = 20 * (given != nullptr ? std::stoi(given) : 1);
  const auto security = secured(1);
  const ReservedPort reserved;
  const auto address = loopback(reserved);
  std::optional<Station> node(std::in_place, 1, security, address);
  std::atomic<std::uint16_t> port = exchange_certificates(address, security).value().control.port;
  const std::jthread outsider([&](const std::stop_token& stop) {
    const auto foreign = secured(9, Mode::kSecure, Role::kNode, kForeignAuthority);
    zmq::context_t context;
    std::deque<zmq::socket_t> dealers;
    for (std::uint32_t i = 0; !stop.stop_requested(); ++i) {
      dealers.push_back(raw_dealer(context, foreign, RoutingId::peer(node_id(9), i),
                                   {{address.host, port}, 0, public_key(1)}, "intrusion"));
      if (dealers.size() > 64) dealers.pop_front();
      std::this_thread::sleep_for(Millis{3});
    }
  });
  for (int i = 0; i < starts; ++i) {
    REQUIRE(turn_all({&*node},
                     [&] { return metric(node->transport, "connections_refused_total") > 0; }));
    node->transport.close(Millis{5});
    REQUIRE(node->inbox.mail.empty());
    // A connection that ZAP had not seen would have its frames refused here.
    REQUIRE(metric(node->transport, "frames_refused_total") == 0);
    node.emplace(1, security, address);
    port = exchange_certificates(address, security).value().control.port;
  }
}

TEST_CASE("both lanes heal after a secure node has restarted") {
  Station sender(1, secured(1));
  const ReservedPort reserved;
  const auto address = loopback(reserved);
  std::optional<Station> receiver(std::in_place, 2, secured(2), address);
  const auto link = sender.link_to(*receiver);
  REQUIRE(gets_through(sender, link, *receiver, "before"));
  const unsigned char key = GENERATE(as<unsigned char>{}, 2, 3);
  receiver.emplace(2, secured(key), address);
  CHECK(gets_through(sender, link, *receiver, "after"));
}

TEST_CASE("both lanes heal after a failed handshake") {
  // ZAP refuses the sender, the listener has another key, or it has another mechanism.
  const auto behind_certificate_server = GENERATE(secured(2), secured(3), Security{});
  Station wrong(3, behind_certificate_server);
  const auto control =
      exchange_certificates(wrong.address(), secured(4, Mode::kSecureMigrating))->control;
  const ReservedPort reserved;
  const auto address = loopback(reserved);
  std::optional<FalseCertificateServer> certificate_server(
      std::in_place,
      ServerOffer{secured(2).credential->signed_certificate, control.port,
                  wrong.transport.data_endpoint().port},
      address.port);
  Station sender(1, secured(1));
  const auto link = sender.transport.open_link(address, address).value();
  REQUIRE(turn_all({&sender, &wrong}, [&] {
    for (const auto lane : kBothLanes) sender.send(link, lane, "lost");
    return certificate_server->serve() >= 2;
  }));
  certificate_server.reset();
  Station receiver(2, secured(2), address);
  CHECK(gets_through(sender, link, receiver, "healed"));
  wrong.transport.poll(Millis{0}, wrong.inbox);
  CHECK(wrong.inbox.mail.empty());
}

TEST_CASE("a revoked key is cut off in both directions in the middle of traffic") {
  Station node(1, secured(1));
  Station thief(2, secured(2));
  Station honest(3, secured(3));
  const auto from_thief = thief.link_to(node);
  const auto to_thief = node.link_to(thief);
  REQUIRE(gets_through(thief, from_thief, node, "before"));
  REQUIRE(gets_through(node, to_thief, thief, "before"));
  for (const auto lane : kBothLanes) thief.send(from_thief, lane, "under way");
  CHECK(node.transport.revoke(revocation_of(2)).empty());
  node.inbox.mail.clear();
  CHECK(is_refused(node, to_thief, "has the revoked credential"));
  CHECK(turn_all({&node, &thief}, [&] {
    for (const auto lane : kBothLanes) thief.send(from_thief, lane, "after");
    return thief.has_logged("security.dial_refused", "has been revoked") &&
           node.has_logged("security.visitor_refused", "has been revoked") &&
           metric(node.transport, "connections_incoming") == 0;
  }));
  CHECK(node.inbox.mail.empty());
  CHECK(gets_through(honest, honest.link_to(node), node, "honest"));
}

TEST_CASE("a key that is revoked after its visit fails the handshake") {
  Station node(1, secured(1));
  const auto listener = exchange_certificates(node.address(), secured(2)).value();
  node.transport.revoke(revocation_of(2));
  zmq::context_t context;
  const auto dealer = raw_dealer(context, secured(2), RoutingId::new_client(), listener, "late");
  CHECK(turn_all({&node}, [&] { return metric(node.transport, "connections_refused_total") > 0; }));
  CHECK(node.inbox.mail.empty());
}

TEST_CASE("a node that starts with a revocation refuses that key") {
  auto security = secured(1);
  security.revoked = revocation_of(2);
  Station node(1, security);
  Station thief(2, secured(2));
  CHECK(is_refused(thief, thief.link_to(node), "has been revoked"));
  CHECK(is_refused(node, node.link_to(thief), "has the revoked credential"));
}

TEST_CASE("a key is never dialled unless the authority has certified it as a node's") {
  const auto [shown, why] = GENERATE(table<Security, std::string>(
      {{secured(2, Mode::kSecure, Role::kNode, kForeignAuthority), "is not trusted"},
       {secured(2, Mode::kSecure, Role::kClient), "is no node's"},
       {secured(2, Mode::kSecure, Role::kViewer), "is no node's"}}));
  const RawListener trap;
  FalseCertificateServer certificate_server(
      {shown.credential->signed_certificate, trap.at.port, trap.at.port});
  Station sender(1, secured(1, GENERATE(Mode::kSecure, Mode::kSecureMigrating)));
  const auto link = sender.transport.open_link(certificate_server.address()).value();
  REQUIRE(sender.send(link, Lane::kControl, "secret") == Sent::kFull);
  CHECK(turn_all({&sender}, [&, &text = why] {
    REQUIRE(certificate_server.serve() == 0);
    return sender.has_logged("security.dial_refused", text);
  }));
  CHECK(sender.inbox.room.empty());
  CHECK_FALSE(trap.accept(Millis{0}));
}

TEST_CASE("a client or a viewer with a node's routing id gets nowhere") {
  const auto role = GENERATE(Role::kClient, Role::kViewer);
  const auto limited = secured(2, Mode::kSecure, role);
  Station node(1, secured(1));
  const auto listener = exchange_certificates(node.address(), limited).value();
  zmq::context_t context;
  const auto as_node = raw_dealer(context, limited, RoutingId::peer(node_id(2), 0), listener, "x");
  REQUIRE(turn_all({&node}, [&] { return node.has_logged("security.node_refused", "n2"); }));
  CHECK(node.inbox.mail.empty());
  CHECK(metric(node.transport, "frames_refused_total") == 1);
  const auto as_client = raw_dealer(context, limited, RoutingId::new_client(), listener, "call");
  REQUIRE(turn_all({&node}, [&] { return !node.inbox.mail.empty(); }));
  CHECK(node.inbox.mail[0].origin.certificate->role == role);
}

TEST_CASE("a plain listener gets no byte from a secure node") {
  const RawListener plain;
  Station sender(1, secured(1));
  const auto link = sender.transport.open_link(plain.at, plain.at).value();
  REQUIRE(sender.send(link, Lane::kControl, "secret") == Sent::kFull);
  const auto exchange = plain.accept();
  REQUIRE(tcp_send(exchange, Bytes(1, kZeroMqSignature)));
  REQUIRE(is_refused(sender, link, "listens in plain text"));
  REQUIRE(is_closed(exchange));
  Bytes received;
  CHECK_FALSE(tcp_receive(exchange, received, 1));
  CHECK(received.empty());
}

TEST_CASE("each step of an upgrade reaches the listeners that the next step has") {
  const auto modes = {Mode::kPlain, Mode::kPlainMigrating, Mode::kSecureMigrating, Mode::kSecure};
  const auto in_mode = [](unsigned char number, Mode mode) {
    return mode == Mode::kPlain ? Security{} : secured(number, mode);
  };
  for (const auto listens : modes) {
    for (const auto dials : modes) {
      CAPTURE(mode_name(listens), mode_name(dials));
      Station receiver(2, in_mode(2, listens));
      Station sender(1, in_mode(1, dials));
      const auto link = sender.link_to(receiver);
      const bool secure = trust::listens_securely(listens);
      if (dials == Mode::kSecure && !secure) {
        CHECK(is_refused(sender, link, "--migrate"));
      } else if (dials == Mode::kPlain && secure) {
        sender.send(link, Lane::kControl, "hello");
        sender.transport.look_for_certificate_server(link);
        CHECK(turn_all({&sender, &receiver}, [&] {
          return sender.has_logged("security.dial_refused", "is secure") &&
                 receiver.has_logged("security.visitor_refused", "uses no credential");
        }));
        CHECK(receiver.inbox.mail.empty());
      } else {
        REQUIRE(gets_through(sender, link, receiver, "hello"));
        CHECK((receiver.inbox.mail[0].origin.certificate != nullptr) == secure);
      }
    }
  }
}

TEST_CASE("a migrating node follows a peer that turns secure, and back") {
  Station sender(1, secured(1, Mode::kSecureMigrating));
  const ReservedPort reserved;
  const auto address = loopback(reserved);
  std::optional<Station> peer(std::in_place, 2, Security{}, address);
  const auto link = sender.link_to(*peer);
  REQUIRE(gets_through(sender, link, *peer, "plain"));
  for (const auto& security : {secured(2), Security{}}) {
    peer.emplace(2, security, address);
    REQUIRE(sender.transport.set_endpoint(link, Lane::kData, peer->transport.data_endpoint()));
    CHECK(gets_through(sender, link, *peer, "again"));
  }
}

TEST_CASE("a secure node with more links than DEALERs sends over each of them") {
  constexpr std::size_t kLinks = 6;
  auto sender = open_transport({.node = node_id(1), .max_control = 1, .security = secured(1)});
  Station receiver(2, secured(2));
  std::vector<LinkId> waiting;
  while (waiting.size() < kLinks) waiting.push_back(sender.open_link(receiver.address()).value());
  Inbox inbox;
  CHECK(turn_until(sender, inbox, [&] {
    std::erase_if(waiting, [&](LinkId link) {
      Bytes frame = "x";
      return sender.send(link, Lane::kControl, frame) == Sent::kQueued;
    });
    return waiting.empty();
  }));
  REQUIRE(turn_until(sender, inbox, [&, link = sender.open_link(receiver.address()).value()] {
    Bytes frame = "x";
    return sender.send(link, Lane::kControl, frame) == Sent::kQueued;
  }));
  CHECK(sender.stats().dealers == 1);
}

TEST_CASE("a forked child does not keep the ports of a secure node") {
  const ReservedPort reserved;
  const auto certificate_server = loopback(reserved);
  std::optional<Station> node(std::in_place, 1, secured(1), certificate_server);
  const auto listener = exchange_certificates(certificate_server, secured(1)).value();
  std::array<int, 2> ends{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
  Descriptor to_child(ends[0]);
  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    char byte = 0;
    ::close(ends[0]);
    ::_exit(::write(ends[1], &byte, 1) == 1 && ::read(ends[1], &byte, 1) <= 0 ? 0 : 1);
  }
  ::close(ends[1]);
  REQUIRE(is_ready(to_child, POLLIN, kDeadline));
  node.reset();
  for (const auto port : {certificate_server.port, listener.control.port, listener.data_port}) {
    Endpoint at{certificate_server.host, port};
    CHECK(tcp_listen(at));
  }
  to_child = Descriptor();
  CHECK(::waitpid(child, nullptr, 0) == child);
}

}  // namespace
}  // namespace headrace::transport::test
