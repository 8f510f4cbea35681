// The limits of clients.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kClientCalls = 16'384;         // of one client, not yet answered: an eighth of a second's adds
inline constexpr std::size_t kJoinedAdds = 256;             // single adds that travel as one call
inline constexpr std::size_t kClientCallBytes = 64 << 20;   // payloads of these; one payload always fits
inline constexpr std::size_t kClientSubscriptions = 4'096;  // of one client
inline constexpr std::size_t kClientEventBytes = 16 << 20;  // of one subscription, waiting to be taken
inline constexpr std::size_t kClientEndpoints = 16;         // of one client, which may try all of them at once

// The topics to which a caller's identity is limited. They travel with each forwarded call.
inline constexpr std::size_t kIdentityTopics = 16;

// clang-format on
}  // namespace headrace::limits
