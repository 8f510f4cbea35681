// The limits of best-effort events.
#pragma once

#include <cstddef>

namespace headrace::limits {

inline constexpr std::size_t kRouteCacheBytes = 8 << 20;  // The routes cached by topic.
// The selectors of all members, as text. Their compiled form is larger.
inline constexpr std::size_t kConditionBytes = 8 << 20;
// The conditions evaluated for one event and destination. They must cost less than a frame.
inline constexpr std::size_t kConditionsPerNode = 32;
// The dead nodes, and the subscriptions of lost clients, whose missed events are still counted.
inline constexpr std::size_t kAbsentSubscribers = 1'024;
inline constexpr std::size_t kEventGroups = 1'024;        // The consumer groups of one event.
inline constexpr std::size_t kOpenRequests = 16'384;      // One node's unanswered requests.
inline constexpr std::size_t kAnswersBytes = 256 << 20;   // Per request: four maximal replies.
inline constexpr std::size_t kRetainedTopics = 16'384;    // Per node.
inline constexpr std::size_t kRetainedBytes = 256 << 20;  // Per node: four maximal events.
// Per node, the events that have cleared a topic. There are also at most kRetainedTopics of them.
inline constexpr std::size_t kTombstoneBytes = 8 << 20;
// The topics that a registration remembers, to filter duplicate retained events: about 2 MB.
inline constexpr std::size_t kLatestSeen = 65'536;
// A filter function's encoded parameters. As hex digits, they share kSelectorBytes with `where`.
inline constexpr std::size_t kEvaluatorParamsBytes = 3'000;
// A received payload of at least this size has this alignment, so that programs can read it in
// place. Aligning smaller payloads would slow down streams of small events.
inline constexpr std::size_t kAlignedPayloadBytes = 4 << 10;
inline constexpr std::size_t kPayloadAlignment = 8;
inline constexpr std::size_t kVerdicts = 256;          // Filter results per event, of 8 bytes each.
inline constexpr std::size_t kExtrasBytes = 64 << 10;  // Per event, besides params and payload.
inline constexpr std::size_t kHeaders = 64;            // Per event.
// The events that wait for the sockets to all nodes: 16 full windows.
inline constexpr std::size_t kEventQueueBytes = 64 << 20;
// The pieces in flight to a node (a round trip's worth), behind which a small event waits, and the
// payloads that take turns. The second limit bounds the receiver's incomplete payloads.
inline constexpr std::size_t kPiecesUnderWay = 4;
inline constexpr std::size_t kPayloadsAtOnce = 4;
// The unsent events that were taken over from publishers because payloads travel in pieces. The
// limits are for one destination (two maximal payloads and the events after them), and for all.
inline constexpr std::size_t kLaneBacklogBytes = 132 << 20;
inline constexpr std::size_t kEventBacklogBytes = 264 << 20;
inline constexpr std::size_t kAssembledBytes = 512 << 20;  // Incomplete payloads of all senders.
// The events that wait for one registration's callback: two windows.
inline constexpr std::size_t kRegistrationQueueBytes = 8 << 20;
// The topics that were reported to one sender as gone. Beyond the limit, reports are repeated.
inline constexpr std::size_t kGoneTold = 1'024;

inline constexpr std::size_t kRegistrations = 200'000;  // Per node.
inline constexpr std::size_t kStandIns = 64;  // Extra threads, one for each slow event callback.

}  // namespace headrace::limits
