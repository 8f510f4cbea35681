// Measures how long the loop of a client's node pauses, by asking the node every few milliseconds.
#pragma once

#include <functional>

#include "headrace/client.h"

namespace headrace::bench {

// Runs `work`, and returns the longest time between two answers meanwhile, in milliseconds. No
// iteration of the node's loop took longer.
Result<double> longest_pause_during(const Client& client, const std::function<void()>& work);

}  // namespace headrace::bench
