// The application's own work, which does not depend on Headrace.
#pragma once

#include <cstdint>
#include <vector>

// Returns the prime factors of `number` in ascending order. 0 and 1 have none.
std::vector<std::uint32_t> prime_factors(std::uint32_t number);
