#include "core/outbox/unwanted_events.h"

#include <algorithm>

namespace headrace::outbox {
namespace {

constexpr std::size_t kFollowedTopics = 256, kReportedStreaks = 3;

}  // namespace

void UnwantedEvents::on_discarded(MonoTime now, std::string_view topic) {
  all_.add(now);
  last_topic_ = topic;
  if (topics_.size() < kFollowedTopics || topics_.contains(topic)) topics_[last_topic_].add(now);
}

void UnwantedEvents::report(MonoTime now, std::vector<call::WaitingWork>& waits) {
  std::erase_if(topics_, [&](const auto& one) { return one.second.has_ended(now); });
  std::vector<call::WaitingWork> found;
  const auto add = [&](const std::string& topic, const DiscardStreak& streak, const char* detail) {
    if (streak.age() == Micros{} || streak.has_ended(now)) return;
    found.push_back(
        {call::WaitingWork::Cause::kUnwanted, topic, streak.age(), streak.count(), 0, detail});
  };
  for (const auto& [topic, streak] : topics_) add(topic, streak, "");
  if (found.empty()) add(last_topic_, all_, "that count includes other topics");
  std::ranges::stable_sort(found, std::greater(), &call::WaitingWork::age);
  found.resize(std::min(found.size(), kReportedStreaks));
  waits.insert(waits.end(), found.begin(), found.end());
}

}  // namespace headrace::outbox
