// The limits of the shared memory that carries event payloads between the nodes of one machine.
#pragma once

#include <cstddef>

namespace headrace::limits {

// The smallest payload that uses shared memory. A smaller payload is faster in a frame.
inline constexpr std::size_t kSharedPayloadBytes = 32 << 10;
// The largest pool of a node: all backlogs, and what a subscriber may keep.
inline constexpr std::size_t kSharedPoolBytes = 512 << 20;
// The smallest pool. Memory is reserved in steps of this size.
inline constexpr std::size_t kSharedLeastPoolBytes = 1 << 20;
// What a subscriber keeps of the largest pool, and in proportion of a smaller one. The subscriber
// copies further payloads, so that the pool stays usable for others. The kernel searches the list
// of a pool's kept payloads linearly.
inline constexpr std::size_t kSharedKeptBytes = 128 << 20;
inline constexpr std::size_t kSharedKeptPayloads = 1'024;
// The pools of departed publishers of which one process still has views. Each view costs a mapping.
// At this number, the process copies all further payloads.
inline constexpr std::size_t kSharedDepartedPools = 8;
// The most that one payload takes from the window: as much as its pieces in flight would take.
inline constexpr std::size_t kSharedWindowBytes = 1 << 20;
// The payloads that one frame refers to: the largest payload, and a window of others.
inline constexpr std::size_t kSharedFrameBytes = 68 << 20;
// The references in one frame. A batch of the shortest possible events has fewer.
inline constexpr std::size_t kSharedFrameReferences = 8'192;

}  // namespace headrace::limits
