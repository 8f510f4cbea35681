// Measures how long the loop of a client's node pauses, by asking the node every few milliseconds.
#pragma once

#include <cstdint>
#include <functional>

#include "headrace/client.h"

namespace headrace::bench {

struct LoopPauses {
  // The longest time between two answers. No iteration of the node's loop took longer.
  double longest_ms = 0;
  std::uint64_t slow_iterations = 0;  // The iterations above 50 ms, as the node has counted them.
};

Result<LoopPauses> pauses_during(const Client& client, const std::function<void()>& work);

}  // namespace headrace::bench
