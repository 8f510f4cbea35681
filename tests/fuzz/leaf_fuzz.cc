// A series of messages for a store's table of leaves and for a leaf:
//
//   [who and when, size, message]...
//
// Each message keeps its form through the codec, and both sides keep their invariants.
#include <cstdint>
#include <utility>

#include "core/base/check.h"
#include "core/member/membership.h"

using namespace headrace;

namespace {

MembershipOptions leaf_fuzz_options(Bytes leaf_key) {
  MembershipOptions options;
  options.id = NodeId::from_halves(1, 1);
  options.incarnation = 1;
  options.seeds = {"c:1"};
  options.leaf_key = std::move(leaf_key);
  return options;
}

// Like LeafService, this passes on only a greeting that agrees with the frame's head.
void feed_store(LeafTable& leaves, MonoTime now, const LeafSource& from, wire::Lane lane,
                const wire::LeafMessage& message) {
  leaves.heard(now, from);
  if (const auto* hello = std::get_if<wire::LeafHello>(&message)) {
    wire::LeafHello own = *hello;
    own.self.id = from.id;
    own.self.numbers.incarnation = from.incarnation;
    leaves.on_hello(now, from, std::move(own));
  } else if (const auto* ping = std::get_if<wire::LeafPing>(&message)) {
    leaves.on_ping(now, from, lane, *ping);
  } else if (std::holds_alternative<wire::Leave>(message)) {
    leaves.on_leave(now, from);
  } else {
    leaves.on_closed(now, from.route);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Random random(1);
  Membership store(leaf_fuzz_options({}), random);
  Membership leaf(leaf_fuzz_options(Bytes(32, 'k')), random);
  MonoTime now{std::chrono::hours{1}};
  for (Membership* side : {&store, &leaf}) {
    side->start(now);
    side->set_advert(now, "advert");
  }
  for (BytesView input(reinterpret_cast<const char*>(data), size); input.size() > 2;) {
    const unsigned who = static_cast<unsigned char>(input[0]);
    // A buffer of its own size, so that a step past its end shows.
    const Bytes bytes(input.substr(2, static_cast<unsigned char>(input[1])));
    input.remove_prefix(2 + bytes.size());
    now += std::chrono::seconds{(who >> 5) * (who >> 5)};
    if (const auto message = wire::decode_leaf(bytes)) {
      HEADRACE_CHECK(wire::decode_leaf(wire::encode_leaf(*message)) == message);
      const LeafSource from{NodeId::from_raw(Bytes(16, (who & 1) != 0 ? '\x22' : '\x11')),
                            1000 + ((who >> 1) & 1), (who & 4) != 0 ? "one" : "two", ""};
      feed_store(store.leaves(), now, from, static_cast<wire::Lane>((who >> 3) & 1), *message);
      leaf.stores().receive(now, from.id, from.incarnation, *message);
      if ((who & 16) != 0) leaf.stores().heard(now, from.id, from.incarnation);
    }
    for (Membership* side : {&store, &leaf}) {
      side->tick(now);
      side->invariants();
      static_cast<void>(side->take_outputs());
    }
  }
  return 0;
}
