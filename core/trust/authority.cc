#include "core/trust/authority.h"

#include <sodium.h>

#include <utility>

namespace headrace::trust {

Authority::Authority(const Key& seed) {
  start_sodium();
  crypto_sign_seed_keypair(public_.data(), secret_.data(), seed.data());
}

Bytes Authority::sign(std::string_view tag, BytesView contents) const {
  const Bytes message = Bytes(tag).append(contents);
  Bytes signed_data(crypto_sign_BYTES + message.size(), '\0');
  crypto_sign(reinterpret_cast<unsigned char*>(signed_data.data()), nullptr,
              reinterpret_cast<const unsigned char*>(message.data()), message.size(),
              secret_.data());
  return signed_data;
}

Result<Bytes> Authority::certify(const Certificate& certificate) const {
  if (auto good = check_certificate(certificate); !good) return fail(good.error());
  return sign(kCertificateTag, encode_certificate(certificate));
}

Result<Credential> Authority::issue(const Key& secret, std::string name, Role role,
                                    std::vector<std::string> topics) const {
  const auto certificate =
      certify({public_key_of(secret), std::move(name), role, std::move(topics)});
  if (!certificate) return fail(certificate.error());
  return make_credential(secret, *certificate, public_);
}

Bytes Authority::revoke(const Key& key) const { return sign(kRevocationTag, bytes_of(key)); }

Bytes Authority::replace(const Key& previous) const {
  return sign(kPreviousAuthorityTag, bytes_of(previous));
}

}  // namespace headrace::trust
