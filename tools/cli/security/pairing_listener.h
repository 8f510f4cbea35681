// The side of a pairing that has the authority and shows the code.
#pragma once

#include <functional>
#include <string>

#include "headrace/time.h"
#include "tools/cli/security/pairing_code.h"
#include "tools/cli/security/pairing_message.h"
#include "transport/endpoint.h"

namespace headrace::cli {

struct PairingOffer {
  transport::Endpoint at{};  // Port 0 takes a free port.
  Millis lifetime{};         // Of the code.
  std::function<void(std::uint16_t port)> on_listening{};
  // Returns the grant or a challenge for a request from `address`. An error goes to the newcomer as
  // a refusal, and leaves the code valid. The function is not called again after a grant.
  std::function<Result<PairingMessage>(const PairingMessage& request, const std::string& address)>
      answer{};
};

// Blocks until one newcomer with the code has confirmed that it has stored its credential.
// kTimeout: the code has expired. kOutcomeUnknown: a grant was not confirmed. kInUse, kUnreachable:
// the address cannot be used.
Result<void> listen_for_newcomer(const PairingCode& code, const PairingOffer& offer);

}  // namespace headrace::cli
