// The limits of clients.
#pragma once

#include <cstddef>

namespace headrace::limits {

// The unanswered calls of one client: the adds of an eighth of a second.
inline constexpr std::size_t kClientCalls = 16'384;
inline constexpr std::size_t kJoinedAdds = 256;  // Single adds that travel as one call.
// The topics, parameters, payloads and options of the jobs in one add. The slack lets four maximal
// payloads fit with their topics.
inline constexpr std::size_t kClientBatchBytes = 64 << 20;
inline constexpr std::size_t kClientBatchSlack = 64 << 10;
// The payloads of kClientCalls. One payload always fits.
inline constexpr std::size_t kClientCallBytes = 64 << 20;
inline constexpr std::size_t kClientSubscriptions = 4'096;  // Per client.
inline constexpr std::size_t kClientEventBytes = 16 << 20;  // Buffered for one subscription.
inline constexpr std::size_t kClientEndpoints = 16;  // One client may try all of them at once.
// An owner keeps repeated adds in order for this many recent callers with missing adds, and for
// this many of their ordering keys. Its tables grow to twice these sizes, which takes 10 MB.
inline constexpr std::size_t kOrderedCallers = 4'096;
inline constexpr std::size_t kOrderMarks = 4 * kClientCalls;

// The topics to which a caller's identity is limited. They travel with each forwarded call.
inline constexpr std::size_t kIdentityTopics = 16;

}  // namespace headrace::limits
