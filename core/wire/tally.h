// A publisher's counts of the events that match a node's interests. The subscribing node compares
// them with the events that have arrived. See "Counting misses" in docs/internals/events.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/wire/codec.h"
#include "headrace/bytes.h"

namespace headrace::wire {

struct Tally {
  static constexpr std::size_t kFields = 3;
  static constexpr std::size_t kMostCounts = 1'024;
  static constexpr std::size_t kMostBytes = 16 + 18 * kMostCounts;

  struct Count {
    std::uint64_t interest = 0;  // See Interest::id.
    std::uint64_t events = 0;    // Each of these events precedes the tally, or will never arrive.
  };

  bool is_exact = true;  // Otherwise the counts are lower bounds.
  std::vector<Count> counts{};
};

void encode(Bytes& out, const Tally& tally);
bool decode(Reader& in, Tally& tally);  // After the kind.

}  // namespace headrace::wire
