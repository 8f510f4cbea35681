// Credential: all that a program needs to use a secure cluster. It holds a secret key, so no error
// or log message may quote it. Pure functions; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/trust/certificate.h"
#include "core/trust/revocations.h"

namespace headrace::trust {

struct Credential {
  Key secret{};
  Bytes signed_certificate{};
  Certificate certificate{};  // The contents of `signed_certificate`.
  Key authority{};            // Has signed the certificate.
  // Also trusted, while the authority is being replaced. It may be the old one or the new one.
  std::optional<Key> second_authority{};
  // As they were when the credential was issued.
  Revocations revocations{authority, second_authority};

  // As open_certificate(), for the certificate of a peer. Either authority may have signed it.
  Result<Certificate> open(BytesView peer) const;
  // Drops the revocations of an authority that is no longer trusted.
  void set_second_authority(const std::optional<Key>& second);
};

inline constexpr std::string_view kCredentialPrefix = "hrc1_";

// Checks that `authority` has signed the certificate, and that the certificate is for `secret`.
// kInvalid.
Result<Credential> make_credential(const Key& secret, BytesView signed_certificate,
                                   const Key& authority);

// One line of ASCII without a line end.
std::string credential_text(const Credential& credential);
// Skips white space after the prefix. kInvalid.
Result<Credential> parse_credential(std::string_view text);

}  // namespace headrace::trust
