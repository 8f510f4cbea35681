// The side of a pairing that types the code and receives a credential.
#pragma once

#include <functional>
#include <string>

#include "core/trust/credential.h"
#include "tools/cli/security/pairing_code.h"
#include "transport/endpoint.h"

namespace headrace::cli {

// The second argument is the text of the grant.
using StoreCredential = std::function<Result<void>(const trust::Credential&, const std::string&)>;

// Makes a key, asks the listener at `at` to certify the key as `name`, calls `store`, and confirms.
// `replaced` is the signed certificate whose limits the new one is to keep, or empty.
// The secret key never leaves this process. Blocks. kUnreachable, kForbidden, kProtocol,
// kOutcomeUnknown, or the error of `store`.
Result<trust::Credential> join_by_code(const PairingCode& code, const transport::Endpoint& at,
                                       const std::string& name, const Bytes& replaced,
                                       const StoreCredential& store);

}  // namespace headrace::cli
