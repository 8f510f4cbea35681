// The jobs that a closing owner leaves behind although other nodes would run them.
#include <algorithm>

#include "core/job/owner/job_owner.h"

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
  for (const auto& [name, lane_set] : queues_.lane_sets()) {
    const std::string& topic = name.topic;
    const auto takes = [&](const auto& pattern) { return pattern.second.matches(topic); };
    if (lane_set.unfinished > 0 && std::ranges::any_of(patterns, takes))
      jobs += lane_set.unfinished;
  }
  return jobs;
}

}  // namespace headrace::job
