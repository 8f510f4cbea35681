// The limits of credentials and of incoming connections.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kCertificateBytes = 4'000;  // With its signature. It must fit into one item of the door.
inline constexpr std::size_t kRevocations = 512;         // Of one authority. Every new credential carries all of them.
inline constexpr std::size_t kAllowedUsers = 64;         // That a private node admits.
inline constexpr std::size_t kCredentialFileBytes = 1 << 20;  // The largest credential in UTF-16 has 150 KB.
inline constexpr std::size_t kRevokedFileBytes = 4 << 20;     // The full sets of 60 authorities.
inline constexpr std::size_t kIssuedFileBytes = 16 << 20;     // About 80,000 credentials without topics.

// Beyond each of these limits, a node closes the oldest or the least used connection.
inline constexpr std::size_t kDoorVisits = 256;          // Or an eighth of the limit of open files, if that is less.
inline constexpr std::size_t kHandshakes = 256;          // Each can hold one frame's worth of memory.
inline constexpr std::size_t kConnections = 16'384;      // Or half of the limit of open files, if that is less.

// clang-format on
}  // namespace headrace::limits
