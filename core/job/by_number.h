// A hash table by job number. Any insertion or removal moves its entries.
#pragma once

#include <tsl/robin_map.h>

#include <cstdint>

namespace headrace::job {

// Job numbers are consecutive. Unmixed, two ranges that met in the table would cause long probes.
// Fully mixed, each job would cost a cache miss. So eight consecutive numbers stay together.
struct NumberHash {
  std::size_t operator()(std::uint64_t number) const {
    constexpr std::uint64_t kTogether = 8;
    return (number / kTogether * 0x9E3779B97F4A7C15ULL >> 32) * kTogether + number % kTogether;
  }
};

template <typename T>
using ByNumber = tsl::robin_map<std::uint64_t, T, NumberHash>;

}  // namespace headrace::job
