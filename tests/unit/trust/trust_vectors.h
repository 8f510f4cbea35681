// Keys and signed data for tests. The authority's seed is the first test key of RFC 8032, and the
// CURVE secret is Alice's key of RFC 7748. The signatures were made with `openssl pkeyutl -sign
// -rawin`, and the credential with Python's base64 module.
#pragma once

#include <string>
#include <vector>

#include "core/trust/authority.h"

namespace headrace::test {

inline Bytes bytes_in_hex(std::string_view hex) {
  Bytes bytes;
  for (; !hex.empty(); hex.remove_prefix(2))
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(0, 2)), nullptr, 16));
  return bytes;
}

inline trust::Key key_in_hex(std::string_view hex) {
  return trust::key_from(bytes_in_hex(hex)).value();
}

inline trust::Key filled_key(unsigned char byte) {
  trust::Key key{};
  key.fill(byte);
  return key;
}

// The keys are in the order of their numbers.
inline trust::Key numbered_key(std::size_t number) {
  trust::Key key{};
  key[0] = static_cast<unsigned char>(number >> 8);
  key[1] = static_cast<unsigned char>(number);
  return key;
}

inline const trust::Authority kAuthority(
    key_in_hex("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"));
inline const trust::Authority kOtherAuthority(filled_key(1));
inline const trust::Key kSecret =
    key_in_hex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a");
inline const trust::Key kPublicKey =
    key_in_hex("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a");

// Certifies kPublicKey as "hall", with the role client and the topic "sensor".
inline const Bytes kSignedCertificate = bytes_in_hex(
    "2eae186388f72bdf64e6fe9bc9dc7e1c8bdcea58120607ccbf35ef8571be0dfa"
    "45b4c110084b6fbca083f4695b77ee8fb6ebec0f683cf3cb81575e55c09db108"
    "4852433194c420"
    "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"
    "a468616c6ca6636c69656e7491a673656e736f72");

// Revokes filled_key(0x55).
inline const Bytes kSignedRevocation = bytes_in_hex(
    "a3807247facffae7a78f18295045e5c9788c4f1bcc83c0a5299a3c9d8726932e"
    "6dac157a47ba580fd59ffd2125f7dd455a1dadbcdb6fe45021825d1e81e66b02"
    "48525231"
    "5555555555555555555555555555555555555555555555555555555555555555");

// Holds kSecret, kSignedCertificate and kSignedRevocation.
inline const std::string kCredentialText =
    "hrc1_lMQgdwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCrEey6uGGOI9yvfZOb-m8ncfhyL3OpYEgYHzL8174Vx"
    "vg36RbTBEAhLb7ygg_RpW3fuj7br7A9oPPPLgVdeVcCdsQhIUkMxlMQghSDwCYkwp1R0i33ctD73Wg2_Og0mOBr066Sp"
    "jqqbTmqkaGFsbKZjbGllbnSRpnNlbnNvcpHEINdamAGCsQq31Uv-08lkBzoO4XLz2qYjJa8CGmj3B1EakcRko4ByR_rP"
    "-uenjxgpUEXlyXiMTxvMg8ClKZo8nYcmky5trBV6R7pYD9Wf_SEl991FWh2tvNtv5FAhgl0egeZrAkhSUjFVVVVVVVVV"
    "VVVVVVVVVVVVVVVVVVVVVVVVVVVVVVVVVQ";

// The revocations of `count` numbered keys, beginning with `first`.
inline std::vector<Bytes> revocations(std::size_t first, std::size_t count,
                                      const trust::Authority& authority = kAuthority) {
  std::vector<Bytes> all;
  for (std::size_t i = 0; i < count; ++i) all.push_back(authority.revoke(numbered_key(first + i)));
  return all;
}

}  // namespace headrace::test
