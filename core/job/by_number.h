// A hash table by job number. Any insertion or removal moves its entries.
#pragma once

#include <tsl/robin_map.h>

#include <cstdint>

namespace headrace::job {

// Job numbers are consecutive. Unmixed, two ranges that met in the table would cause long probes.
struct NumberHash {
  std::size_t operator()(std::uint64_t number) const {
    return number * 0x9E3779B97F4A7C15ULL >> 32;
  }
};

template <typename T>
using ByNumber = tsl::robin_map<std::uint64_t, T, NumberHash>;

}  // namespace headrace::job
