#include "tools/cli/security/pairing_message.h"

#include <sodium.h>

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
  const std::size_t optional = !message.proof.empty() ? 2 : message.second_authority ? 1 : 0;
  out.array(kPairingFields + optional).u64(static_cast<std::uint64_t>(message.kind));
  out.bin(trust::bytes_of(message.key)).text(message.text).bin(message.certificate);
  out.array(message.revocations.size());
  for (const auto& revocation : message.revocations) out.bin(revocation);
  if (optional > 0)
    out.bin(message.second_authority ? trust::bytes_of(*message.second_authority) : "");
  if (optional > 1) out.bin(message.proof);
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
  if (fields > kPairingFields + 1) message.proof = in.bin(crypto_generichash_BYTES);
  if (!in.ok() || !key) return std::nullopt;
  message.key = *key;
  return message;
}

Bytes proof_of_key(const trust::Key& replaced_secret, const trust::Key& challenge,
                   const trust::Key& new_key) {
  trust::start_sodium();
  trust::Key shared{};
  if (crypto_box_beforenm(shared.data(), challenge.data(), replaced_secret.data()) != 0) return {};
  const Bytes text = "hrpair01 replace" + Bytes(trust::bytes_of(new_key));
  Bytes proof(crypto_generichash_BYTES, '\0');
  crypto_generichash(reinterpret_cast<unsigned char*>(proof.data()), proof.size(),
                     reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                     shared.data(), shared.size());
  sodium_memzero(shared.data(), shared.size());
  return proof;
}

// Either secret key gives the same shared key with the other side's public key.
bool is_proof_of_key(BytesView proof, const trust::Key& challenge_secret,
                     const trust::Key& replaced_key, const trust::Key& new_key) {
  // NOLINTNEXTLINE(readability-suspicious-call-argument): see the comment above.
  const Bytes expected = proof_of_key(challenge_secret, replaced_key, new_key);
  return !expected.empty() && proof.size() == expected.size() &&
         sodium_memcmp(proof.data(), expected.data(), expected.size()) == 0;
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
