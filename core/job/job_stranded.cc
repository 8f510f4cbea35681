// The jobs that a closing owner leaves behind although other nodes would run them.
#include <algorithm>

#include "core/job/job_owner.h"

namespace headrace::job {

std::uint64_t JobOwner::unfinished_for_others() {
  std::map<std::string_view, TopicPattern> patterns;
  for (const auto& [id, node] : nodes_) {
    if (id == config_.self || node.away) continue;
    for (const auto& consumer : node.consumers) {
      if (auto pattern = TopicPattern::parse(consumer.topics)) {
        patterns.emplace(consumer.topics, std::move(*pattern));
      }
    }
  }
  if (patterns.empty()) return 0;
  std::uint64_t jobs = 0;
  // Each ordering key has a lane, so there may be far more lanes than topics.
  std::unordered_map<std::string_view, bool> consumed;
  queues_.each_lane([&](const Lane& lane) {
    if (lane.unfinished == 0) return;
    const auto [topic, is_new] = consumed.try_emplace(lane.topic);
    if (is_new) {
      topic->second = std::ranges::any_of(
          patterns, [&](const auto& pattern) { return pattern.second.matches(lane.topic); });
    }
    if (topic->second) jobs += lane.unfinished;
  });
  return jobs;
}

}  // namespace headrace::job
