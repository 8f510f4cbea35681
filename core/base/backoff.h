// Backoff: a pause that doubles with each failure in a row, up to a limit.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace {

struct Backoff {
  Millis first{}, longest{};  // If `first` is longer, each pause has that length.

  // The pause that follows `previous`. Pass zero for the first pause.
  constexpr Millis after(Millis previous) const {
    return std::max(first, std::min(2 * previous, longest));
  }
  // The pause that follows `count` earlier pauses.
  constexpr Millis after_pauses(unsigned count) const {
    Millis pause = first;
    for (; count > 0 && pause > Millis{0} && pause < longest; --count) pause = after(pause);
    return pause;
  }
};

}  // namespace headrace
