#include "core/wire/leaf.h"

#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {
namespace {

constexpr std::size_t kLeafFields = 64;  // Another protocol version may append fields.
constexpr std::size_t kLeafKeyBytes = 32;
constexpr std::uint64_t kLongestRoundTripUs = 3'600'000'000;
constexpr std::uint64_t kLongestSpreadMs = 60'000;

struct LeafEncoder {
  Writer out;

  Writer& begin(Kind kind, std::size_t fields) { return out.array(fields + 1).u64(number(kind)); }

  void operator()(const LeafPing& ping) {
    begin(Kind::kLeafPing, 5).u64(ping.token).u64(ping.sent).u64(ping.view);
    out.u64(ping.round_trip_us).time(ping.clock);
  }
  void operator()(const LeafHello& hello) {
    begin(Kind::kLeafHello, 4).u64(hello.token).bin(hello.key);
    encode_alive(out, hello.self);
    out.bin(hello.advert);
  }
  void operator()(const LeafAck& ack) {
    begin(Kind::kLeafAck, 7).u64(ack.token).u64(ack.sent).u64(ack.advert_version);
    out.boolean(ack.admitted).u64(ack.incarnation).time(ack.clock).text(ack.refusal);
  }
  void operator()(const LeafView& view) {
    begin(Kind::kLeafView, 4).u64(view.version).array(view.stores.size());
    for (const ViewedStore& store : view.stores) {
      encode_alive(out.array(3), store.self);
      out.u64(static_cast<std::uint64_t>(store.state)).bin(store.advert);
    }
    out.u64(view.spread_ms).array(view.retired.size());
    for (const NodeId& store : view.retired) out.id(store);
  }
  void operator()(const Leave& leave) { out.raw(encode_member(leave)); }
};

LeafPing read_leaf_ping(Reader& in) {
  return {in.u64(), in.u64(INT64_MAX), in.u64(), in.u64(kLongestRoundTripUs), in.time()};
}

LeafHello read_leaf_hello(Reader& in) {
  LeafHello hello;
  hello.token = in.u64();
  hello.key = in.bin(kLeafKeyBytes);
  decode_alive(in, hello.self);
  hello.advert = in.bin(limits::kLeafAdvertBytes);
  if (hello.key.size() != kLeafKeyBytes || hello.self.advert_version == 0) in.fail();
  return hello;
}

LeafAck read_leaf_ack(Reader& in) {
  return {in.u64(),
          in.u64(INT64_MAX),
          in.u64(limits::kAdvertVersions),
          in.boolean(),
          in.u64(limits::kIncarnations),
          in.time(),
          std::string(in.text(limits::kErrorBytes))};
}

LeafView read_leaf_view(Reader& in) {
  LeafView view{in.u64()};
  for (auto left = in.array(limits::kLeafViewStores); left > 0 && in.ok(); --left) {
    if (in.array(3) != 3) in.fail();
    ViewedStore& store = view.stores.emplace_back();
    decode_alive(in, store.self);
    store.state = static_cast<UpdateKind>(in.u64(static_cast<std::uint64_t>(UpdateKind::kLeft)));
    store.advert = in.bin(limits::kLeafViewBytes);
  }
  view.spread_ms = in.u64(kLongestSpreadMs);
  for (auto left = in.array(limits::kLeafViewStores); left > 0 && in.ok(); --left)
    view.retired.push_back(in.id<NodeId>());
  return view;
}

}  // namespace

Bytes encode_leaf(const LeafMessage& message) {
  Bytes bytes;
  std::visit(LeafEncoder{Writer(bytes)}, message);
  return bytes;
}

std::optional<LeafMessage> decode_leaf(BytesView message) {
  Reader in(message);
  const auto size = in.array(kLeafFields);
  const auto checked = [&](std::size_t fields, LeafMessage decoded) {
    return in.ok() && size > fields ? std::optional(std::move(decoded)) : std::nullopt;
  };
  switch (static_cast<Kind>(in.u64(UINT8_MAX))) {
    case Kind::kLeafPing: return checked(5, read_leaf_ping(in));
    case Kind::kLeafHello: return checked(4, read_leaf_hello(in));
    case Kind::kLeafAck: return checked(7, read_leaf_ack(in));
    case Kind::kLeafView: return checked(4, read_leaf_view(in));
    case Kind::kLeave:
      if (const auto leave = decode_member(message)) return std::get<Leave>(*leave);
      return std::nullopt;
    default: return std::nullopt;
  }
}

}  // namespace headrace::wire
