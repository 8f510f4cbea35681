// The messages ("items") of a certificate exchange: the server's offer, the dialler's certificate,
// and the server's decision. A revoked dialler then sends an empty item, and gets its signed
// revocation. docs/internals/protocol.md gives the format. Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "headrace/bytes.h"

namespace headrace::transport {

inline constexpr std::string_view kExchangeTag = "HRD1";
inline constexpr std::size_t kExchangeContentBytes = 4096;
inline constexpr std::size_t kExchangeItemBytes = kExchangeTag.size() + 2 + kExchangeContentBytes;
// The first byte that a ZeroMQ socket sends. It identifies a plain peer.
inline constexpr char kZeroMqSignature = '\xff';

Bytes exchange_item(BytesView contents);

struct ExchangeItem {
  enum class State : std::uint8_t { kIncomplete, kComplete, kMalformed };
  State state = State::kIncomplete;
  BytesView contents{};
};
// Bytes after the item make it malformed, because a side that has sent an item waits for the reply.
ExchangeItem read_exchange_item(BytesView received);

struct ServerOffer {
  BytesView certificate{};  // Signed.
  std::uint16_t control_port = 0;
  std::uint16_t data_port = 0;
};
Bytes encode_offer(const ServerOffer& offer);
std::optional<ServerOffer> decode_offer(BytesView contents);

// The server's decision on the dialler's key. Not authenticated, so only used for error messages.
enum class Verdict : std::uint8_t { kAdmitted, kOtherAuthority, kRevoked, kOtherCluster };
Bytes encode_verdict(Verdict verdict);
std::optional<Verdict> decode_verdict(BytesView contents);

}  // namespace headrace::transport
