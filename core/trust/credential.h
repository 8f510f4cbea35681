// Credential: all that a program needs to use a secure cluster. It holds a secret key, so no error
// or log message may quote it. Pure functions; any thread.
#pragma once

#include <string>
#include <string_view>

#include "core/trust/certificate.h"
#include "core/trust/revocations.h"

namespace headrace::trust {

struct Credential {
  Key secret{};
  Bytes signed_certificate{};
  Certificate certificate{};  // The contents of `signed_certificate`.
  Key authority{};
  Revocations revocations{authority};  // As they were when the credential was issued.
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
