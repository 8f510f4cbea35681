// LatestSeen: what a registration that asked for the latest events has been offered, so that it gets
// none twice, nor an older one after a newer.
//
// A publisher sends the latest events when it learns of the registration. Until then its events may
// come all the same, because others here wanted them. Publishers learn within seconds, so after
// kYoung this remembers nothing any more. Plain state, owned by EventIntake; at most
// limits::kLatestSeen topics.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <unordered_map>

#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/time.h"

namespace headrace {

class LatestSeen final {
 public:
  static constexpr Millis kYoung{60'000};  // from the first event on

  void note(std::string_view topic, EventId id, MonoTime now) {
    if (until_ == MonoTime{}) until_ = now + kYoung;
    if (now >= until_) return seen_.clear();
    const auto key = key_of(topic, id);
    if (seen_.size() < limits::kLatestSeen || seen_.contains(key)) seen_[key] = id.low();
  }
  // That event, or a newer one of its topic and publisher.
  bool has(std::string_view topic, EventId id) const {
    const auto at = seen_.find(key_of(topic, id));
    return at != seen_.end() && at->second >= id.low();
  }

 private:
  // An event's id tells the publisher and its life in one half, and counts in the other.
  static std::uint64_t key_of(std::string_view topic, EventId id) {
    return id.high() ^ std::hash<std::string_view>{}(topic);
  }

  std::unordered_map<std::uint64_t, std::uint64_t> seen_;  // by publisher and topic: the newest
  MonoTime until_{};
};

}  // namespace headrace
