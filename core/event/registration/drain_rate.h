// DrainRate: measures how long a registration takes for each event of a full queue. The result
// decides whether a publisher should wait for room in that queue.
//
// The caller supplies the time. A measurement takes half a second from when the queue is first
// found full, so a callback that briefly waits for the CPU or the GIL does not count as slow.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "headrace/time.h"

namespace headrace {

class DrainRate final {
 public:
  static constexpr Millis kMeasured{500};

  // Returns the time per event, or 0 while unknown. `ended` counts the finished events. The result
  // keeps growing for a stalled callback. The queue must not have been empty since the first call.
  Nanos look(std::uint64_t ended, MonoTime now) {
    if (!since_) {
      since_ = now;
      ended_ = ended;
    }
    const Nanos passed = now - *since_;
    if (passed < kMeasured) return took_;
    const auto events = ended - ended_;
    took_ = passed / std::max<std::uint64_t>(events, 1);
    if (events > 0) {
      since_ = now;
      ended_ = ended;
    }
    return took_;
  }

 private:
  std::optional<MonoTime> since_;
  std::uint64_t ended_ = 0;  // The count at `since_`.
  Nanos took_{0};
};

}  // namespace headrace
