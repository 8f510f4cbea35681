// A ClientChannel with a credential, and one without it at a secure node.
#include "headrace/limits/messages.h"
#include "tests/unit/transport/secure_support.h"
#include "transport/client_channel.h"

namespace headrace::transport::test {
namespace {

ClientChannel channel_to(const Endpoint& node, Security security) {
  return std::move(ClientChannel::open(node, {}, std::move(security)).value());
}

// Connects both lanes, and checks that each carries a frame.
void greet(ClientChannel& client, Station& node) {
  REQUIRE(turn_all({&node}, [&] { return client.connect(kDeadline).has_value(); }));
  REQUIRE(client.set_data_endpoint(node.transport.data_endpoint()));
  for (const auto lane : kBothLanes) {
    Bytes frame = "hello";
    REQUIRE(client.send(lane, frame, kDeadline));
    REQUIRE(turn_all({&node}, [&] { return node.has_received(lane, "hello"); }));
    CHECK(node.inbox.mail.back().from == client.routing_id());
  }
}

bool breaks(ClientChannel& client) {
  return turn_all({}, [&] {
    const auto frame = client.recv(Millis{10});
    return !frame && frame.error().code == Code::kUnreachable;
  });
}

TEST_CASE("a client with a credential is known by it, and receives the largest frame") {
  Station node(1, secured(1));
  auto client = channel_to(node.address(), secured(2, Mode::kSecure, Role::kViewer));
  greet(client, node);
  for (const auto& mail : node.inbox.mail) CHECK(mail.origin.certificate->name == "n2");
  Bytes answer(limits::kFrameBytes, 'a');
  REQUIRE(node.transport.reply(client.routing_id(), answer) == Sent::kQueued);
  CHECK(client.recv(kDeadline).value().value().size() == limits::kFrameBytes);
}

TEST_CASE("a client reads the last answer of a secure node, and reconnects after its restart") {
  const ReservedPort reserved;
  const auto address = loopback(reserved);
  std::optional<Station> node(std::in_place, 1, secured(1), address);
  auto client = channel_to(address, secured(2));
  greet(client, *node);
  Bytes frame = "last";
  REQUIRE(node->transport.reply(client.routing_id(), frame) == Sent::kQueued);
  node->transport.close(kDeadline);
  node.emplace(1, secured(3), address);
  CHECK(client.recv(kDeadline).value().value().bytes() == "last");
  REQUIRE(breaks(client));
  frame = "kept";
  CHECK_FALSE(client.send(Lane::kControl, frame, Millis{0}));
  REQUIRE(turn_all({&*node}, [&] {
    REQUIRE(client.recv(Millis{10}));
    return client.send(Lane::kControl, frame, Millis{0}).has_value();
  }));
  CHECK(turn_all({&*node}, [&] { return node->has_received(Lane::kControl, "kept"); }));
  greet(client, *node);
}

TEST_CASE("a client that is refused, or refuses the node, learns why") {
  auto distrusting = secured(2);
  distrusting.revoked = {public_key(1)};
  auto security = secured(1);
  security.revoked = {public_key(3)};
  Station node(1, security);
  const std::vector<std::pair<Security, std::string>> cases{
      {Security{}, "headrace pair"},
      {secured(2, Mode::kSecure, Role::kClient, kForeignAuthority), "is not trusted"},
      {secured(3), "has been revoked"},
      {distrusting, "has the revoked credential"}};
  for (const auto& [given, why] : cases) {
    auto client = channel_to(node.address(), given);
    const auto connected = client.connect(kDeadline);
    REQUIRE_FALSE(connected);
    CHECK(connected.error().code == Code::kForbidden);
    CHECK_THAT(connected.error().message, Catch::Contains(why));
  }
}

TEST_CASE("a certificate is useless without its secret key") {
  Station node(1, secured(1));
  auto copied = *secured(2).credential;
  copied.secret = filled_key(9);
  auto client = channel_to(node.address(),
                           {Mode::kSecure, std::make_shared<const trust::Credential>(copied)});
  const auto connected = client.connect(kDeadline);
  REQUIRE_FALSE(connected);
  CHECK(connected.error().code == Code::kUnreachable);
}

TEST_CASE("a client that is revoked while it is connected is cut off, and learns why") {
  Station node(1, secured(1));
  auto client = channel_to(node.address(), secured(2, Mode::kSecure, Role::kClient));
  greet(client, node);
  const auto cut_off = node.transport.revoke({public_key(2)});
  CHECK(std::ranges::count(cut_off, client.routing_id()) > 0);
  REQUIRE(breaks(client));
  REQUIRE(turn_all({&node}, [&] { return client.recv(Millis{10}) && client.refusal(); }));
  CHECK_THAT(client.refusal()->message, Catch::Contains("has been revoked"));
}

TEST_CASE(
    "a client with a credential accepts a plain node only on its machine or while migrating") {
  Station node(1, Security{});
  auto local = channel_to(node.address(), secured(2));
  greet(local, node);
  node.inbox.mail.clear();

  // This spelling stays on this machine, but does not count as loopback.
  const Endpoint elsewhere{"::ffff:127.0.0.1", node.address().port};
  REQUIRE_FALSE(elsewhere.is_loopback());
  if (!tcp_connect(elsewhere)) return;  // This machine has no IPv6.
  auto strict = channel_to(elsewhere, secured(2));
  CHECK_FALSE(strict.set_data_endpoint(node.transport.data_endpoint()));
  const auto connected = strict.connect(kDeadline);
  REQUIRE_FALSE(connected);
  CHECK_THAT(connected.error().message, Catch::Contains("listens in plain text"));
  for (const auto lane : kBothLanes) {
    Bytes frame = "secret";
    CHECK_FALSE(strict.send(lane, frame, Millis{0}));
  }
  auto migrating = channel_to(elsewhere, secured(2, Mode::kSecureMigrating));
  greet(migrating, node);
}

}  // namespace
}  // namespace headrace::transport::test
