#include "core/trust/credential.h"

#include <utility>

#include "core/wire/codec.h"
#include "headrace/limits/security.h"

namespace headrace::trust {
namespace {

constexpr std::size_t kCredentialFields = 4;

tl::unexpected<Error> damaged() {
  return fail(Code::kInvalid, "the credential is incomplete or damaged; copy it again");
}

}  // namespace

Result<Certificate> Credential::open(BytesView peer) const {
  auto opened = open_certificate(peer, authority);
  if (opened || opened.error().code != Code::kForbidden || !second_authority) return opened;
  return open_certificate(peer, *second_authority);
}

void Credential::set_second_authority(const std::optional<Key>& second) {
  second_authority = second;
  const auto earlier = std::exchange(revocations, Revocations(authority, second));
  for (const auto& revocation : earlier.all()) static_cast<void>(revocations.add(revocation));
}

Result<Credential> make_credential(const Key& secret, BytesView signed_certificate,
                                   const Key& authority) {
  auto certificate = open_certificate(signed_certificate, authority);
  if (!certificate && certificate.error().code == Code::kInvalid) return fail(certificate.error());
  if (!certificate || certificate->key != public_key_of(secret)) return damaged();
  return Credential{secret, Bytes(signed_certificate), std::move(*certificate), authority};
}

std::string credential_text(const Credential& credential) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(kCredentialFields).bin(bytes_of(credential.secret)).bin(credential.signed_certificate);
  out.array(credential.second_authority ? 2 : 1).bin(bytes_of(credential.authority));
  if (credential.second_authority) out.bin(bytes_of(*credential.second_authority));
  out.array(credential.revocations.size());
  for (const auto& revocation : credential.revocations.all()) out.bin(revocation);
  return std::string(kCredentialPrefix) + to_base64(bytes);
}

Result<Credential> parse_credential(std::string_view text) {
  if (!text.starts_with(kCredentialPrefix)) {
    return fail(Code::kInvalid,
                "this is not a credential, which begins with " + std::string(kCredentialPrefix));
  }
  const auto bytes = from_base64(text.substr(kCredentialPrefix.size()));
  if (!bytes) return damaged();
  wire::Reader in(*bytes);
  if (in.array(kCredentialFields) != kCredentialFields) in.fail();
  const auto secret = key_from(in.bin(sizeof(Key)));
  const auto certificate = in.bin(limits::kCertificateBytes);
  const auto authorities = in.array(limits::kAuthorities);
  if (authorities == 0) in.fail();
  const auto authority = key_from(in.bin(sizeof(Key)));
  const auto second = authorities > 1 ? key_from(in.bin(sizeof(Key))) : std::nullopt;
  if (authorities > 1 && (!second || second == authority)) in.fail();
  auto revocations = in.array(authorities * limits::kRevocations);
  if (!in.ok() || !secret || !authority) return damaged();
  auto credential = make_credential(*secret, certificate, *authority);
  if (!credential) return credential;
  credential->set_second_authority(second);
  for (; revocations > 0; --revocations) {
    if (!credential->revocations.add(in.bin(kRevocationBytes))) return damaged();
  }
  if (!in.at_end()) return damaged();
  return credential;
}

}  // namespace headrace::trust
