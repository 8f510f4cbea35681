// NodeClock: a client's estimate of its node's monotonic clock, from the greetings. A request carries
// its deadline by that clock, so that the node can refuse a request that was delayed on its way.
//
// Plain state, owned by the CallSender.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "headrace/time.h"

namespace headrace::client {

class NodeClock final {
 public:
  // `clock` is Greeting::clock. A new estimate errs towards an early deadline.
  void begin(MonoTime now, std::uint64_t clock) {
    ahead_ = Micros(clock) - micros(now);
    fresh_until_ = now + kFreshFor;
  }
  // The node has read its clock between these times, so a delayed greeting spoils no good estimate.
  void refine(MonoTime asked_at, MonoTime now, std::uint64_t clock) {
    const Micros known = std::min(ahead_, Micros(clock) - micros(asked_at));
    begin(now, clock);
    ahead_ = std::max(ahead_, known);
  }
  void doubt() { fresh_until_ = {}; }

  bool is_fresh(MonoTime now) const { return now < fresh_until_; }
  // For call::Publish::deadline.
  std::uint64_t at(MonoTime time) const {
    return std::max<Micros::rep>((micros(time) + ahead_).count(), 1);
  }

 private:
  using Micros = std::chrono::microseconds;
  // Two clocks drift apart by at most a few milliseconds in this time.
  static constexpr Millis kFreshFor{10'000};

  static Micros micros(MonoTime time) {
    return std::chrono::floor<Micros>(time.time_since_epoch());
  }

  Micros ahead_{};
  MonoTime fresh_until_{};
};

}  // namespace headrace::client
