// The shares of a node's tables that a credential with the role client or viewer may take, over all
// its connections. A credential gets half of most tables, because a whole fleet may use one
// credential.
#pragma once

#include <cstddef>

namespace headrace::limits {

// What all such credentials together may take of a table. The rest is kept for the role node.
inline constexpr std::size_t kLimitedPercent = 75;

inline constexpr std::size_t kCredentialCalls = 32'768;           // Of kPendingCalls.
inline constexpr std::size_t kCredentialRequests = 8'192;         // Of kOpenRequests.
inline constexpr std::size_t kCredentialClients = 512;            // Of kClients.
inline constexpr std::size_t kCredentialSubscriptions = 100'000;  // Of kRegistrations.
// The topics and selectors of subscriptions, which must fit into the node's advert (kAdvertBytes).
inline constexpr std::size_t kCredentialSubscriptionBytes = 8 << 20;
// Payloads that arrive in pieces: the connections that send them, and two maximal events.
inline constexpr std::size_t kCredentialBlobSenders = 32;
inline constexpr std::size_t kCredentialBlobBytes = 128 << 20;
inline constexpr std::size_t kCredentialPartsBytes = 256 << 20;  // Of kPartsBytes.
// Only a quarter of kRetainedTopics, because retained events outlast their publisher.
inline constexpr std::size_t kCredentialRetainedTopics = 4'096;
inline constexpr std::size_t kCredentialRetainedBytes = 128 << 20;  // Of kRetainedBytes.

// Places beyond kPendingCalls for the short calls that a revocation needs.
inline constexpr std::size_t kReservedCalls = 4'096;

}  // namespace headrace::limits
