// The limits of best-effort events.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kRouteCacheBytes = 8 << 20;    // answers of the topic tree, kept by topic
inline constexpr std::size_t kConditionBytes = 8 << 20;     // selectors of all members, as text: their programs are larger
inline constexpr std::size_t kConditionsPerNode = 32;       // evaluated for one event and destination: less than a frame costs
inline constexpr std::size_t kEventGroups = 1'024;          // that one event goes to
inline constexpr std::size_t kOpenRequests = 16'384;         // of one node, not yet answered
inline constexpr std::size_t kAnswersBytes = 256 << 20;     // kept for one request: four of the largest
inline constexpr std::size_t kRetainedTopics = 16'384;       // of which one node keeps the last event
inline constexpr std::size_t kRetainedBytes = 256 << 20;    // these events together: four of the largest
inline constexpr std::size_t kLatestSeen = 65'536;          // topics that a young registration remembers: some 2 MB
inline constexpr std::size_t kEvaluatorParamsBytes = 3'000;  // encoded; as hex digits they share kSelectorBytes with `where`
inline constexpr std::size_t kVerdicts = 256;               // of a publisher's evaluators on one event, which carries 8 bytes for each
inline constexpr std::size_t kExtrasBytes = 64 << 10;       // of an event, beside parameters and payload
inline constexpr std::size_t kHeaders = 64;                 // of an event
inline constexpr std::size_t kEventQueueBytes = 64 << 20;   // waiting for sockets, to all nodes: 16 full windows
inline constexpr std::size_t kPiecesUnderWay = 4;           // to a node: what a small event waits behind; a round trip's worth
inline constexpr std::size_t kPayloadsAtOnce = 4;           // that go to a node in pieces by turns, so that it holds no more halves
// Taken over from publishers, and not yet sent, where payloads go in pieces: of one node, two of the largest and what
// follows them; of all.
inline constexpr std::size_t kLaneBacklogBytes = 132 << 20;
inline constexpr std::size_t kEventBacklogBytes = 264 << 20;
inline constexpr std::size_t kAssembledBytes = 512 << 20;   // payloads of which pieces are missing, of all senders
inline constexpr std::size_t kRegistrationQueueBytes = 8 << 20;  // waiting for one registration's callbacks: two windows
inline constexpr std::size_t kGoneTold = 1'024;             // topics that one sender was told are gone; then told anew

inline constexpr std::size_t kRegistrations = 200'000;      // of one node
inline constexpr std::size_t kStandIns = 64;                // threads beside those for event callbacks: one for each that takes long

// clang-format on
}  // namespace headrace::limits
