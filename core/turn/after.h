// After: what something waits for before it leaves a state machine. For each level of safety it names the
// commit that must have reached it; 0: none.
//
// Commits are numbered in the order in which they are written, through all lives of a store. So what waits
// for several things waits for the highest of each level.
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
  // The list of levels, the weakest first. It has no other fields: all else goes by levels().
  CommitNumber written = 0;  // survives the end of the process
  CommitNumber synced = 0;   // survives a power cut

  auto operator<=>(const After&) const = default;
  auto levels() const {
    return std::bit_cast<std::array<CommitNumber, sizeof(After) / sizeof(CommitNumber)>>(*this);
  }
  // Waits for both.
  After& join(const After& other) {
    auto all = levels();
    const auto others = other.levels();
    for (std::size_t i = 0; i < all.size(); ++i) all[i] = std::max(all[i], others[i]);
    return *this = std::bit_cast<After>(all);
  }
  // Waits for no commit behind `last`.
  After& limit(CommitNumber last) {
    auto all = levels();
    for (auto& commit : all) commit = std::min(commit, last);
    return *this = std::bit_cast<After>(all);
  }
  // `reached`: the highest commit of each level.
  bool met(const After& reached) const {
    return std::ranges::equal(levels(), reached.levels(), std::less_equal());
  }
};

inline constexpr std::size_t kCommitLevels = sizeof(After) / sizeof(CommitNumber);

}  // namespace headrace
