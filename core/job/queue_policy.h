// What a queue is: a name, the topics that it takes, and a policy that says what may run next.
#pragma once

#include <compare>
#include <memory>
#include <string>

#include "core/job/place_list.h"
#include "core/topic/topic_pattern.h"

namespace headrace::job {

// The jobs of one topic and priority, as a policy sees them. They leave in their order.
struct LaneView {
  std::string topic;
  std::uint8_t priority = 0;
  std::uint32_t running = 0;
  PlaceList waiting;
};

// The lowest runs first.
struct Rank {
  std::uint64_t tier = 0;
  Place place;
  auto operator<=>(const Rank&) const = default;
};

// Asked whenever a job has entered or left a lane, or a run of it has ended.
class QueuePolicy {
 public:
  virtual ~QueuePolicy() = default;
  // How many of its waiting jobs may start now.
  virtual std::uint64_t may_start(const LaneView& lane) const = 0;
  virtual Rank rank(const LaneView& lane, const Place& job) const = 0;
};

// As many at once as consumers take: by priority, then by age.
class Unordered final : public QueuePolicy {
 public:
  std::uint64_t may_start(const LaneView& lane) const override { return lane.waiting.size(); }
  Rank rank(const LaneView& lane, const Place& job) const override {
    return {9U - lane.priority, job};
  }
};

struct QueueConfig {
  std::string name;
  TopicPattern topics;
  std::shared_ptr<const QueuePolicy> policy;
};

}  // namespace headrace::job
