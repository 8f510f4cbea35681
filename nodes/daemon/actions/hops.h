// Hops: how often an event was published again by registrations, so that none goes round for ever.
//
// An event carries the number as its parameter `$hops`. A job gets it with the other parameters: a
// handler that publishes what it was given keeps the bound.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "headrace/error.h"
#include "headrace/params.h"

namespace headrace::daemon {

inline constexpr std::string_view kHopsParam = "$hops";
inline constexpr std::int64_t kMostHops = 8;  // more than any sensible chain has

// The parameters for the next hop. kForbidden when there were kMostHops already.
inline Result<ParamSet> with_hop(ParamSet params) {
  const auto* found = params.lookup(kHopsParam);
  const auto* number = found == nullptr ? nullptr : found->get_if<std::int64_t>();
  const auto hops = number == nullptr ? 0 : *number;
  if (hops < 0 || hops >= kMostHops) {
    return fail(Code::kForbidden,
                "the event has already been republished " + std::to_string(kMostHops) +
                    " times; check for a loop of republish registrations");
  }
  params.set(std::string(kHopsParam), hops + 1);
  return params;
}

}  // namespace headrace::daemon
