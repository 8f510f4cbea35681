// The limits of topics, names, values, payloads and frames.
#pragma once

#include <cstddef>

namespace headrace::limits {

// Topics: deep enough for any naming scheme, short enough to be a key.
inline constexpr std::size_t kTopicWords = 128;
inline constexpr std::size_t kTopicWordBytes = 255;
inline constexpr std::size_t kTopicBytes = 1024;

// Names of nodes, clusters, queues and tags: shown in one line, carried in gossip.
inline constexpr std::size_t kNameBytes = 128;
inline constexpr std::size_t kTagsBytes = 512;
inline constexpr std::size_t kTags = 64;
inline constexpr std::size_t kEndpointBytes = 256;

// Values: a decoder's stack and memory stay bounded whatever arrives.
inline constexpr std::size_t kValueDepth = 32;
inline constexpr std::size_t kValueElements = 1'000'000;  // In one array, map or ParamSet.
inline constexpr std::size_t kParamsBytes = 1 << 20;  // Encoded. Bulk data belongs in the payload.
inline constexpr std::size_t kParamNameBytes = 255;

// Payloads.
inline constexpr std::size_t kJobPayloadBytes = 16 << 20;
inline constexpr std::size_t kEventPayloadBytes = 64 << 20;
// A larger payload travels in chunks, so that other messages can share the lane.
inline constexpr std::size_t kChunkBytes = 256 << 10;

// A batch closes at this size, which crosses the kernel in one piece and amortizes that cost.
inline constexpr std::size_t kBatchBytes = 64 << 10;
// The largest accepted frame: one chunk, its parameters and its header, with room to spare.
inline constexpr std::size_t kFrameBytes = 2 << 20;
inline constexpr std::size_t kMessagesPerFrame = 65'536;

inline constexpr std::size_t kErrorBytes = 2'000;

}  // namespace headrace::limits
