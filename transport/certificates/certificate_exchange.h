// The three items that a listener and a dialler exchange at the certificate server: the listener's offer, the
// dialler's certificate, and the listener's verdict. docs/internals/protocol.md gives the format.
// Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "headrace/bytes.h"

namespace headrace::transport {

inline constexpr std::string_view kExchangeTag = "HRD1";
inline constexpr std::size_t kExchangeContentBytes = 4096;
inline constexpr std::size_t kExchangeItemBytes = kExchangeTag.size() + 2 + kExchangeContentBytes;
// The first byte that a ZeroMQ socket sends, by which a plain peer is known.
inline constexpr char kZeroMqSignature = '\xff';

Bytes exchange_item(BytesView contents);

struct ExchangeItem {
  enum class State : std::uint8_t { kIncomplete, kComplete, kMalformed };
  State state = State::kIncomplete;
  BytesView contents{};
};
// `received` must hold nothing behind the item, because each side then waits for the other.
ExchangeItem read_exchange_item(BytesView received);

struct ServerOffer {
  BytesView certificate{};  // Signed.
  std::uint16_t control_port = 0;
  std::uint16_t data_port = 0;
};
Bytes encode_offer(const ServerOffer& offer);
std::optional<ServerOffer> decode_offer(BytesView contents);

// Not authenticated, so a verdict only serves error messages.
enum class Verdict : std::uint8_t { kAdmitted, kOtherAuthority, kRevoked };
Bytes encode_verdict(Verdict verdict);
std::optional<Verdict> decode_verdict(BytesView contents);

}  // namespace headrace::transport
