// Authority: the signing key of a cluster. Only the commands that issue and revoke credentials use
// this class. No node needs it. A plain value; any thread.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "core/trust/credential.h"

namespace headrace::trust {

inline constexpr const char* kAuthorityFile = "authority";
// Keeps the previous authority while it is being replaced.
inline constexpr const char* kOldAuthorityFile = "authority.old";
// Begins the file of an authority that has no passphrase.
inline constexpr std::string_view kAuthorityPrefix = "hra1_";
inline constexpr std::string_view kPreviousAuthorityTag = "HRP1";

class Authority final {
 public:
  // `seed` is the secret: 32 random bytes.
  explicit Authority(const Key& seed);

  const Key& public_key() const { return public_; }

  // Returns the signed certificate. kInvalid, as check_certificate().
  Result<Bytes> certify(const Certificate& certificate) const;
  // Certifies the public key of `secret`, which is 32 random bytes. kInvalid.
  Result<Credential> issue(const Key& secret, std::string name, Role role = Role::kNode,
                           std::vector<std::string> topics = {}) const;
  // Returns the signed revocation of a public key.
  Bytes revoke(const Key& key) const;
  // Returns the signed statement that this authority replaces the one with that public key.
  Bytes replace(const Key& previous) const;

 private:
  Bytes sign(std::string_view tag, BytesView contents) const;

  Key public_{};
  std::array<unsigned char, 64> secret_{};
};

}  // namespace headrace::trust
