// The messages of a pairing. docs/internals/protocol.md gives the format. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/trust/key.h"
#include "transport/endpoint.h"

namespace headrace::cli {

struct PairingMessage {
  enum class Kind : std::uint8_t { kRequest = 1, kGrant, kRefusal, kConfirmation, kChallenge };

  Kind kind = Kind::kRequest;
  // The authority's key in a grant, a fresh public key in a challenge, and otherwise the newcomer's key.
  trust::Key key{};
  std::string text{};   // A request's proposed name, a grant's endpoints or a refusal's reason.
  Bytes certificate{};  // The new one in a grant. In a request, the one to be replaced, if any.
  std::vector<Bytes> revocations{};  // Only in a grant.
  std::optional<trust::Key>
      second_authority{};  // In a grant, while the authority is being replaced.
  // In a request with a certificate: kOfferOfProof, or proof_of_key() after a challenge.
  Bytes proof{};
};

inline constexpr BytesView kOfferOfProof = "?";
// Shows that the sender of a request for `new_key` has the secret key of the replaced certificate.
// Both sides know the keys that follow from the code, so the proof needs the key of a challenge.
// Empty if `challenge` is no valid key.
Bytes proof_of_key(const trust::Key& replaced_secret, const trust::Key& challenge,
                   const trust::Key& new_key);
bool is_proof_of_key(BytesView proof, const trust::Key& challenge_secret,
                     const trust::Key& replaced_key, const trust::Key& new_key);

// The largest frames that the two sides accept. Frames of the CURVE handshake count too.
inline constexpr std::int64_t kPairingRequestBytes = 5 << 10;
inline constexpr std::int64_t kPairingAnswerBytes = std::int64_t{128} << 10;

Bytes encode_pairing(const PairingMessage& message);
std::optional<PairingMessage> decode_pairing(BytesView bytes);

struct GrantedEndpoints {
  std::vector<transport::Endpoint> nodes{};  // At least one.
  bool lacks_lan = false;
};
// Reads the text of a grant from `host`, and skips the entries that a client cannot use.
GrantedEndpoints granted_endpoints(const std::string& text, const std::string& host);

}  // namespace headrace::cli
