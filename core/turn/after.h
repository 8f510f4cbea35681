// After: the commits for which an output waits before it leaves a state machine. For each
// durability level, it names the commit that must have reached that level, or 0 for none.
//
// Commits are numbered in the order in which they are written, across all openings of a store. So
// an output that has several conditions waits for the highest commit of each level.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>

namespace headrace {

using CommitNumber = std::uint64_t;

struct After {
  // One field for each level, the weakest first. Add no other field, since levels() is a bit cast.
  CommitNumber written = 0;  // Survives the end of the process.
  CommitNumber synced = 0;   // Survives a power loss.

  auto operator<=>(const After&) const = default;
  auto levels() const {
    return std::bit_cast<std::array<CommitNumber, sizeof(After) / sizeof(CommitNumber)>>(*this);
  }
  // Makes this wait for `other` as well.
  After& join(const After& other) {
    auto all = levels();
    const auto others = other.levels();
    for (std::size_t i = 0; i < all.size(); ++i) all[i] = std::max(all[i], others[i]);
    return *this = std::bit_cast<After>(all);
  }
  // Makes this wait for no commit after `last`.
  After& limit(CommitNumber last) {
    auto all = levels();
    for (auto& commit : all) commit = std::min(commit, last);
    return *this = std::bit_cast<After>(all);
  }
  // `reached` has the highest commit that has reached each level.
  bool met(const After& reached) const {
    return std::ranges::equal(levels(), reached.levels(), std::less_equal());
  }
};

inline constexpr std::size_t kCommitLevels = sizeof(After) / sizeof(CommitNumber);

}  // namespace headrace
