#include "transport/certificates/certificate_exchange.h"

#include "core/base/check.h"
#include "core/wire/codec.h"
#include "headrace/limits/security.h"

namespace headrace::transport {

Bytes exchange_item(BytesView contents) {
  HEADRACE_CHECK(contents.size() <= kExchangeContentBytes);
  Bytes item(kExchangeTag);
  item += static_cast<char>(contents.size() >> 8);
  item += static_cast<char>(contents.size() & 0xff);
  return item.append(contents);
}

ExchangeItem read_exchange_item(BytesView received) {
  constexpr auto kHead = kExchangeItemBytes - kExchangeContentBytes;
  if (!kExchangeTag.starts_with(received.substr(0, kExchangeTag.size())))
    return {ExchangeItem::State::kMalformed};
  if (received.size() < kHead) return {};
  const std::size_t size = load_big_endian<std::uint16_t>(received.data() + kExchangeTag.size());
  const auto contents = received.substr(kHead);
  if (size > kExchangeContentBytes || contents.size() > size)
    return {ExchangeItem::State::kMalformed};
  if (contents.size() < size) return {};
  return {ExchangeItem::State::kComplete, contents};
}

Bytes encode_offer(const ServerOffer& offer) {
  Bytes bytes;
  wire::Writer(bytes).array(3).bin(offer.certificate).u64(offer.control_port).u64(offer.data_port);
  return bytes;
}

std::optional<ServerOffer> decode_offer(BytesView contents) {
  wire::Reader in(contents);
  if (in.array(UINT8_MAX) < 3) return std::nullopt;  // A later version may append fields.
  ServerOffer offer;
  offer.certificate = in.bin(limits::kCertificateBytes);
  offer.control_port = static_cast<std::uint16_t>(in.u64(UINT16_MAX));
  offer.data_port = static_cast<std::uint16_t>(in.u64(UINT16_MAX));
  if (!in.ok() || offer.control_port == 0 || offer.data_port == 0) return std::nullopt;
  return offer;
}

Bytes encode_verdict(Verdict verdict) { return {static_cast<char>(verdict)}; }

std::optional<Verdict> decode_verdict(BytesView contents) {
  if (contents.size() != 1) return std::nullopt;
  const auto verdict = static_cast<Verdict>(contents.front());
  return verdict <= Verdict::kOtherCluster ? std::optional(verdict) : std::nullopt;
}

}  // namespace headrace::transport
