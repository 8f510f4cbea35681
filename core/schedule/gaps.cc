#include "core/schedule/gaps.h"

#include <algorithm>

namespace headrace::schedule {

bool Gaps::contains(WallTime time) const {
  return std::ranges::any_of(
      gaps_, [&](const Gap& gap) { return gap.after < time && time <= gap.through; });
}

void Gaps::add(Gap gap) {
  if (gap.after >= gap.through) return;
  if (!gaps_.empty() && gaps_.back().through == gap.after) {
    gaps_.back().through = gap.through;
    return;
  }
  if (gaps_.size() == kMost) gaps_.erase(gaps_.begin());
  gaps_.push_back(gap);
}

void Gaps::close_through(WallTime time) {
  std::erase_if(gaps_, [&](const Gap& gap) { return gap.through <= time; });
  if (!gaps_.empty()) gaps_.front().after = std::max(gaps_.front().after, time);
}

bool Gaps::merge(WallTime through, const Gaps& other, WallTime other_through) {
  if (empty() && other.empty()) return false;
  const WallTime end = std::max(through, other_through);
  auto ours = gaps_, theirs = other.gaps_;
  ours.push_back({through, end});
  theirs.push_back({other_through, end});
  Gaps common;
  for (const Gap& one : ours) {
    for (const Gap& two : theirs)
      common.add({std::max(one.after, two.after), std::min(one.through, two.through)});
  }
  return std::exchange(gaps_, common.gaps_) != common.gaps_;
}

}  // namespace headrace::schedule
