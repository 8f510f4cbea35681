// DrainRate: how long a registration takes for each event of a full queue, so that it can be said whether room
// there is worth waiting for.
//
// Plain state; the time is handed in. Measured over half a second from when the queue is first found full:
// who is kept from the CPU, or from Python's lock, for a moment is not slow.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "headrace/time.h"

namespace headrace {

class DrainRate final {
 public:
  static constexpr Millis kMeasured{500};

  // While `ended` counts the events that it is done with; 0 as long as nothing is known. Who stands still
  // takes the longer the longer he does. The queue must not have been empty since the first call.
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
  std::uint64_t ended_ = 0;  // at that time
  Nanos took_{0};
};

}  // namespace headrace
