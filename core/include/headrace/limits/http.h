// Limits of the HTTP server of a daemon and of the console.
#pragma once

#include <cstddef>

namespace headrace::limits {

// Each connection has a descriptor, which the node may need, and a buffer for its request. A new
// connection replaces the one that has waited longest for its client.
inline constexpr std::size_t kHttpConnections = 128;
// The responses that wait for slow readers. The newest response stays even if it is larger.
inline constexpr std::size_t kHttpWaitingBytes = 64 << 20;

}  // namespace headrace::limits
