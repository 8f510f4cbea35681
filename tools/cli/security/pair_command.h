// The parts of `headrace pair`. Each function that takes `Options` returns the exit code.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "core/trust/key.h"
#include "tools/cli/options.h"
#include "transport/endpoint.h"

namespace headrace::cli {

inline constexpr std::uint16_t kPairingPort = 7419;
inline constexpr std::chrono::seconds kCodeLifetime{600};

// Like any address, but an IPv6 address needs brackets only with a port.
Result<transport::Endpoint> pairing_endpoint(std::string text, std::uint64_t default_port);
// Says that the replaced credential with this key stays valid, and how to revoke it at `where`.
std::string how_to_revoke_replaced(const trust::Key& key, const std::string& where);

// On the machine with the authority: shows a code, and issues a credential.
int invite_machine(const Options& options, std::uint64_t port);
// On the new machine. `words` are the host and the code.
int join_cluster(const Options& options, const std::vector<std::string>& words, std::uint64_t port);
// On a paired machine: lets programs use the endpoints of the last pairing.
int make_pairing_default(const Options& options);

}  // namespace headrace::cli
