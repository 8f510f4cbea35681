// The connections between a leaf and a node, on real sockets.
#include "tests/unit/transport/secure_support.h"

namespace headrace::transport::test {
namespace {

struct LeafStation : Station {
  explicit LeafStation(std::uint64_t number, Security security)
      : Station({.node = node_id(number), .security = std::move(security), .leaf = true}) {}
};

Security security_of(unsigned char number, bool secure) {
  return secure ? secured(number) : Security{};
}

// Returns the routing id under which the leaf's frames have arrived on both lanes.
RoutingId greet(Station& leaf, LinkId link, Station& store) {
  // The greetings of earlier links may still be arriving.
  const Bytes text(RoutingId::new_client().raw());
  REQUIRE(gets_through(leaf, link, store, text));
  std::erase_if(store.inbox.mail, [&](const Mail& mail) { return mail.frame.bytes() != text; });
  const RoutingId id = store.inbox.mail.front().from;
  for (const Mail& mail : store.inbox.mail) REQUIRE(mail.from == id);
  return id;
}

}  // namespace

TEST_CASE("a node reaches a leaf on both lanes, and notices the end of its connections") {
  const bool secure = GENERATE(false, true);
  Station store(1, security_of(1, secure));
  LeafStation leaf(2, security_of(2, secure));
  CHECK(leaf.address() == Endpoint{});
  const LinkId link = leaf.link_to(store);
  const RoutingId id = greet(leaf, link, store);
  CHECK(id.is_client());
  CHECK(greet(leaf, leaf.link_to(store), store) != id);
  const LinkId back = store.transport.open_leaf_link(id);
  CHECK(gets_through(store, back, leaf, "job"));

  leaf.transport.close_link(link);
  CHECK(turn_all({&store}, [&] { return std::ranges::count(store.inbox.clients_ended, id) > 0; }));
  CHECK(turn_all({&store}, [&] { return store.send(back, Lane::kData, "x") == Sent::kClosed; }));
}

TEST_CASE("a leaf restores its connections without having anything to send") {
  const bool secure = GENERATE(false, true);
  const ReservedPort port;
  std::optional<Station> store(std::in_place, 1, security_of(1, secure), loopback(port));
  LeafStation leaf(2, security_of(2, secure));
  const RoutingId id = greet(leaf, leaf.link_to(*store), *store);
  store.reset();
  store.emplace(1, security_of(1, secure), loopback(port));
  const LinkId back = store->transport.open_leaf_link(id);
  CHECK(turn_all({&*store, &leaf}, [&] {
    store->send(back, Lane::kControl, "again");
    return leaf.has_received(Lane::kControl, "again");
  }));
}

TEST_CASE("a leaf that does not read fills only its own link, and then gets every frame in order") {
  Station store(1, {});
  LeafStation slow(2, {});
  LeafStation quick(3, {});
  const LinkId to_slow = store.transport.open_leaf_link(greet(slow, slow.link_to(store), store));
  const LinkId to_quick = store.transport.open_leaf_link(greet(quick, quick.link_to(store), store));
  const auto frame = [](std::size_t number) { return Bytes(256 << 10, static_cast<char>(number)); };
  constexpr std::size_t kFrames = 400;  // More than the queues and the kernel hold.
  std::size_t sent = 0;
  const auto fill = [&] {
    while (sent < kFrames && store.send(to_slow, Lane::kData, frame(sent)) == Sent::kQueued) ++sent;
  };
  fill();
  REQUIRE(sent < kFrames);
  CHECK(gets_through(store, to_quick, quick, "job"));

  std::size_t received = 0;
  bool in_order = true;
  CHECK(turn_all({&store, &slow}, [&] {
    if (!std::exchange(store.inbox.room, {}).empty()) fill();
    for (const Mail& mail : std::exchange(slow.inbox.mail, {}))
      in_order &= mail.frame.bytes() == frame(received++);
    return received == kFrames;
  }));
  CHECK(in_order);
}

}  // namespace headrace::transport::test
