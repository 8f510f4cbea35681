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
  distrusting.revoked = revocation_of(1);
  auto security = secured(1);
  security.revoked = revocation_of(3);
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
  const auto cut_off = node.transport.revoke(revocation_of(2));
  CHECK(std::ranges::count(cut_off, client.routing_id()) > 0);
  REQUIRE(breaks(client));
  REQUIRE(turn_all({&node}, [&] { return client.recv(Millis{10}) && client.refusal(); }));
  CHECK_THAT(client.refusal()->message, Catch::Contains("has been revoked"));
}

TEST_CASE("a client that learns that its node is revoked leaves that node") {
  Station node(1, secured(1));
  auto client = channel_to(node.address(), secured(2, Mode::kSecure, Role::kClient));
  greet(client, node);
  client.revoke(revocation_of(3));
  REQUIRE(client.recv(Millis{0}));
  client.revoke(revocation_of(1));
  Bytes frame = "secret";
  for (const auto lane : kBothLanes) CHECK_FALSE(client.send(lane, frame, Millis{0}));
  REQUIRE(breaks(client));
  REQUIRE(turn_all({&node}, [&] { return client.recv(Millis{10}) && client.refusal(); }));
  CHECK_THAT(client.refusal()->message, Catch::Contains("has the revoked credential"));
}

TEST_CASE("a client with a credential accepts a plain node only of a trusted user, or if told") {
  Station node(1, Security{});
  auto strict = channel_to(node.address(), secured(2));
  CHECK_FALSE(strict.set_data_endpoint(node.transport.data_endpoint()));
  const auto connected = strict.connect(kDeadline);
  REQUIRE_FALSE(connected);
  CHECK_THAT(connected.error().message, Catch::Contains("listens in plain text"));
  for (const auto lane : kBothLanes) {
    Bytes frame = "secret";
    CHECK_FALSE(strict.send(lane, frame, Millis{0}));
  }
  auto paired = secured(2);
  paired.trusts_local_users = true;
  for (const auto& security : {paired, secured(2, Mode::kSecureMigrating)}) {
    auto client = channel_to(node.address(), security);
    greet(client, node);
    node.inbox.mail.clear();
  }
}

// An empty `bound` gives a credential for all clusters.
Security in_cluster(unsigned char number, const std::string& bound, const std::string& cluster) {
  const trust::Authority authority(filled_key(kOurAuthority));
  const auto certificate =
      authority.certify({.key = public_key(number), .name = "n", .cluster = bound});
  const auto credential =
      trust::make_credential(filled_key(number), *certificate, authority.public_key());
  return {.mode = Mode::kSecure,
          .credential = std::make_shared<const trust::Credential>(*credential),
          .cluster = cluster};
}

TEST_CASE("a credential that is bound to a cluster works in no other, on either side") {
  const auto [of_node, of_client, wanted, connects] =
      GENERATE(table<std::string, std::string, std::string, bool>({
          {"production", "production", "production", true},
          {"production", "", "", true},
          {"", "production", "production", true},
          {"production", "", "staging", false},
          {"production", "staging", "staging", false},
          {"", "staging", "staging", false},
          {"production", "staging", "", false},  // A client that skips its own check.
      }));
  Station node(1, in_cluster(1, of_node, "production"));
  const auto found = exchange_certificates(node.address(), in_cluster(2, of_client, wanted));
  REQUIRE(found.has_value() == connects);
  if (!found) CHECK_THAT(found.error().message, Catch::Contains("is bound to the cluster"));
}

TEST_CASE("two sides connect exactly if each trusts the authority of the other") {
  const auto with = [](unsigned char number, unsigned char issuer, bool trusts_both) {
    auto credential = *secured(number, Mode::kSecure, Role::kNode, issuer).credential;
    const auto other = issuer == kOurAuthority ? kForeignAuthority : kOurAuthority;
    if (trusts_both)
      credential.set_second_authority(trust::Authority(filled_key(other)).public_key());
    return Security{Mode::kSecure, std::make_shared<const trust::Credential>(credential)};
  };
  const bool node_trusts_both = GENERATE(false, true);
  const bool client_trusts_both = GENERATE(false, true);
  const auto issuer = GENERATE(kOurAuthority, kForeignAuthority);
  Station node(1, with(1, kOurAuthority, node_trusts_both));
  CHECK(exchange_certificates(node.address(), with(2, issuer, client_trusts_both)).has_value() ==
        (issuer == kOurAuthority || (node_trusts_both && client_trusts_both)));
}

}  // namespace
}  // namespace headrace::transport::test
