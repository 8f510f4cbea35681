// Gaps: the periods before a mark's `through` whose times have not been handled.
//
// A node that was down cannot know whether another store has fired in its place. If such a store is
// offline, the node leaves a gap and goes on with later times. Gaps travel with the mark, and the
// node that fires the schedule fills them once it has heard from every store. A plain value.
#pragma once

#include <vector>

#include "core/call/fields.h"

namespace headrace::schedule {

class Gaps final {
 public:
  // Each restart can leave a gap. Beyond this number, the oldest gap is given up.
  static constexpr std::size_t kMost = 64;

  struct Gap {
    WallTime after{}, through{};

    bool operator==(const Gap&) const = default;
    void fields(auto& f) { f.time(after).time(through); }
  };

  bool empty() const { return gaps_.empty(); }
  const Gap& oldest() const { return gaps_.front(); }
  bool contains(WallTime time) const;

  // `gap` must be later than all other gaps.
  void add(Gap gap);
  // Notes that no time up to `time` is left to fire.
  void close_through(WallTime time);
  // Keeps what neither this mark nor the other one has handled. Returns whether that is a change.
  bool merge(WallTime through, const Gaps& other, WallTime other_through);

  void fields(auto& f) { f.list(gaps_, kMost); }

 private:
  std::vector<Gap> gaps_;  // ascending
};

}  // namespace headrace::schedule
