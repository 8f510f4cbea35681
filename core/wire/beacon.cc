#include "core/wire/beacon.h"

#include "core/wire/member.h"

namespace headrace::wire {

namespace {

constexpr std::string_view kMagic = "HRB";
constexpr std::uint64_t kVersion = 1;
constexpr std::size_t kFields = 7;
constexpr std::size_t kLoopbackFields = 4;
constexpr std::size_t kBeaconFieldsMax = 64;  // newer versions append
constexpr std::size_t kKeyBytes = 32;

}  // namespace

void encode(Bytes& out, const BeaconPacket& packet) {
  Writer(out)
      .array(packet.user ? kFields + kLoopbackFields : kFields)
      .text(kMagic)
      .u64(kVersion)
      .u64(packet.cluster)
      .id(packet.node)
      .bin(packet.key)
      .text(packet.host)
      .u64(packet.port);
  if (!packet.user) return;
  const auto [has_store, is_service, is_apart] = packet.standing;
  Writer(out).u64(*packet.user).boolean(has_store).boolean(is_service).boolean(is_apart);
}

std::optional<BeaconPacket> decode_beacon(BytesView bytes) {
  if (bytes.size() > kBeaconBytes) return {};
  Reader in(bytes);
  const auto fields = in.array(kBeaconFieldsMax);
  if (fields < kFields || in.text(kMagic.size()) != kMagic || in.u64() != kVersion) return {};
  BeaconPacket packet;
  packet.cluster = in.u64();
  packet.node = in.id<NodeId>();
  packet.key = in.bin(kKeyBytes);
  packet.host = in.text(kHostBytes);
  packet.port = static_cast<std::uint16_t>(in.u64(UINT16_MAX));
  if (fields > kFields) packet.user = in.u64();
  std::size_t read = kFields + 1;
  if (fields >= kFields + kLoopbackFields) {
    packet.standing = {in.boolean(), in.boolean(), in.boolean()};
    read = kFields + kLoopbackFields;
  }
  for (; read < fields && in.ok(); ++read) in.skip();
  const bool whole = in.ok() && in.at_end();
  if (!whole || packet.key.size() != kKeyBytes || packet.node.is_zero() || packet.port == 0) {
    return {};
  }
  return packet;
}

}  // namespace headrace::wire
