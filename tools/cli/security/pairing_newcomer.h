// The side of a pairing that types the code and receives a credential.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/trust/credential.h"
#include "tools/cli/security/pairing_code.h"
#include "transport/endpoint.h"

namespace headrace::cli {

// The second argument is the text of the grant.
using StoreCredential = std::function<Result<void>(const trust::Credential&, const std::string&)>;

struct PairingRequest {
  std::string name{};
  Bytes replaced{};  // The signed certificate whose limits the new one is to keep, or empty.
  // With the secret key of that certificate, the newcomer answers a challenge, and then asks for
  // `name_after_proof`.
  std::optional<trust::Key> replaced_secret{};
  std::string name_after_proof{};
};

// Makes a key, asks the listener at `at` to certify the key, calls `store`, and confirms.
// The secret key never leaves this process. Blocks. kUnreachable, kForbidden, kProtocol,
// kOutcomeUnknown, or the error of `store`.
Result<trust::Credential> join_by_code(const PairingCode& code, const transport::Endpoint& at,
                                       const PairingRequest& request, const StoreCredential& store);

}  // namespace headrace::cli
