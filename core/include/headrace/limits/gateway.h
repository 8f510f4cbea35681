// Limits of `headrace gateway`.
#pragma once

#include <cstddef>

#include "headrace/time.h"

namespace headrace::limits {

// The body of one request, and the bodies of all unanswered requests.
inline constexpr std::size_t kGatewayBodyBytes = 48 << 20;
inline constexpr std::size_t kGatewayBodiesBytes = 256 << 20;
// A body of this size never waits for room, so that uploads cannot keep heartbeats out.
inline constexpr std::size_t kGatewaySmallBodyBytes = 64 << 10;
// The JSON values in one body. A parsed value takes much more memory than its text.
inline constexpr std::size_t kGatewayBodyValues = 4'000'000;
inline constexpr std::size_t kGatewayConnections = 10'000;
// The large responses that wait for slow readers.
inline constexpr std::size_t kGatewayUnreadBytes = 256 << 20;
// Longer than the 60 s for which proxies usually keep an idle connection.
inline constexpr Millis kGatewayIdleTime{75'000};
inline constexpr Millis kGatewayHeadTime{10'000};
// A body or a response may fall this far behind this rate, so that none holds its memory for ever.
inline constexpr Millis kGatewayTransferLag{30'000};
inline constexpr std::size_t kGatewayBytesPerSecond = 8 << 10;
// A stream ends if its client takes no bytes for this long.
inline constexpr Millis kGatewayStreamStall{300'000};
// Each token has a client with two threads. A leaf has seven threads.
inline constexpr std::size_t kGatewayTokens = 256;
inline constexpr std::size_t kGatewayLeaves = 64;
// The streams of workers. The streams of events have the same limit.
inline constexpr std::size_t kGatewayStreams = 1000;
inline constexpr std::size_t kGatewayLabelBytes = 64;
// While this much of a stream is unsent, its events wait in the buffer of its subscription.
inline constexpr std::size_t kGatewayUnsentEventBytes = 1 << 20;
// The longest wait for a job or a reply.
inline constexpr Millis kGatewayWait{60'000};

}  // namespace headrace::limits
