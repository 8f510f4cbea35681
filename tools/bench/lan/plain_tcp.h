// What a Lan's link delivers to a plain TCP connection from machine 0 to machine 1.
//
// The functions block. Call them from a process that has no threads (see Crew).
#pragma once

#include <cstddef>
#include <cstdint>

#include "headrace/error.h"
#include "tools/bench/lan/machines.h"

namespace headrace::bench {

// Sends `count` blocks of `size` bytes. Returns the blocks per second, from the arrival of the
// first block to that of the last.
Result<double> measure_tcp_stream(const Machines& machines, std::size_t size, std::uint64_t count);
// Returns the median in microseconds of `count` round trips with `size` bytes each way.
Result<double> measure_tcp_round_trip(const Machines& machines, std::size_t size,
                                      std::uint64_t count);

}  // namespace headrace::bench
