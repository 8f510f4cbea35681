// Helpers that throw on failure, which ends the benchmark process that calls them.
#pragma once

#include <stdexcept>

#include "tools/bench/meeting.h"
#include "tools/bench/process.h"

namespace headrace::bench {

template <typename T>
T must(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

inline void must_reach(std::string_view what, const std::function<bool()>& reached) {
  must(await_that(reached, kCase, what));
}

inline double elapsed(std::int64_t then) { return static_cast<double>(now_ns() - then) / 1e9; }

}  // namespace headrace::bench
