// The three items that a listener and a dialler exchange at the door: the listener's offer, the
// dialler's certificate, and the listener's verdict. docs/internals/protocol.md gives the format.
// Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "headrace/bytes.h"

namespace headrace::transport {

inline constexpr std::string_view kDoorTag = "HRD1";
inline constexpr std::size_t kDoorContentBytes = 4096;
inline constexpr std::size_t kDoorItemBytes = kDoorTag.size() + 2 + kDoorContentBytes;
// The first byte that a ZeroMQ socket sends, by which a plain peer is known.
inline constexpr char kZeroMqSignature = '\xff';

Bytes door_item(BytesView contents);

struct DoorItem {
  enum class State : std::uint8_t { kIncomplete, kComplete, kMalformed };
  State state = State::kIncomplete;
  BytesView contents{};
};
// `received` must hold nothing behind the item, because each side then waits for the other.
DoorItem read_door_item(BytesView received);

struct DoorOffer {
  BytesView certificate{};  // Signed.
  std::uint16_t control_port = 0;
  std::uint16_t data_port = 0;
};
Bytes encode_offer(const DoorOffer& offer);
std::optional<DoorOffer> decode_offer(BytesView contents);

// Not authenticated, so a verdict only serves error messages.
enum class Verdict : std::uint8_t { kAdmitted, kOtherAuthority, kRevoked };
Bytes encode_verdict(Verdict verdict);
std::optional<Verdict> decode_verdict(BytesView contents);

}  // namespace headrace::transport
