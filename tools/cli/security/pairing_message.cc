#include "tools/cli/security/pairing_message.h"

#include "core/trust/revocations.h"
#include "core/wire/codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/security.h"
#include "transport/address.h"

namespace headrace::cli {
namespace {

constexpr std::size_t kPairingFields = 5;
constexpr std::size_t kPairingTextBytes = 8192;

// The largest grant fits, with room for the heads of msgpack and CURVE.
static_assert(limits::kCertificateBytes + limits::kAllRevocations * (trust::kRevocationBytes + 2) +
                  kPairingTextBytes + 256 <
              kPairingAnswerBytes);

}  // namespace

Bytes encode_pairing(const PairingMessage& message) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(kPairingFields + (message.second_authority ? 1 : 0))
      .u64(static_cast<std::uint64_t>(message.kind));
  out.bin(trust::bytes_of(message.key)).text(message.text).bin(message.certificate);
  out.array(message.revocations.size());
  for (const auto& revocation : message.revocations) out.bin(revocation);
  if (message.second_authority) out.bin(trust::bytes_of(*message.second_authority));
  return bytes;
}

std::optional<PairingMessage> decode_pairing(BytesView bytes) {
  wire::Reader in(bytes);
  // A later version may append fields.
  const auto fields = in.array(bytes.size());
  if (fields < kPairingFields) in.fail();
  PairingMessage message;
  message.kind = static_cast<PairingMessage::Kind>(in.u64(UINT8_MAX));
  const auto key = trust::key_from(in.bin(sizeof(trust::Key)));
  message.text = in.text(kPairingTextBytes);
  message.certificate = in.bin(limits::kCertificateBytes);
  message.revocations.resize(in.array(limits::kAllRevocations));
  for (auto& revocation : message.revocations) revocation = in.bin(trust::kRevocationBytes);
  if (fields > kPairingFields)
    message.second_authority = trust::key_from(in.bin(sizeof(trust::Key)));
  if (!in.ok() || !key) return std::nullopt;
  message.key = *key;
  return message;
}

GrantedEndpoints granted_endpoints(const std::string& text, const std::string& host) {
  const transport::Endpoint usual{host, transport::kDefaultPort};
  GrantedEndpoints granted;
  for (const auto& entry : transport::split_addresses(text)) {
    auto node = transport::Endpoint::parse(entry);
    if (!node || node->port == 0 || granted.nodes.size() == limits::kClientEndpoints) continue;
    if (node->is_loopback() && !usual.is_loopback()) granted.lacks_lan = true;
    if (node->is_loopback() || node->is_wildcard()) node->host = host;
    granted.nodes.push_back(*node);
  }
  if (granted.nodes.empty()) granted.nodes.push_back(usual);
  return granted;
}

}  // namespace headrace::cli
