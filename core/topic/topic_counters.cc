#include "core/topic/topic_counters.h"

#include <utility>

#include "headrace/limits/activity.h"

namespace headrace {

EventCounts& EventCounts::operator+=(const EventCounts& other) {
  published += other.published;
  delivered += other.delivered;
  dropped += other.dropped;
  return *this;
}

// Not inlined, because the functions that every event passes through are flattened.
[[gnu::noinline]] std::uint32_t TopicCounters::find_or_add(std::string_view topic) {
  if (const auto known = by_topic_.find(topic); known != by_topic_.end()) return known->second;
  if (topic.empty() || by_topic_.size() == limits::kCountedTopics) return 0;
  const auto row = static_cast<std::uint32_t>(rows_.size());
  rows_.push_back({.topic = std::string(topic)});
  by_topic_.emplace(topic, row);
  return row;
}

void TopicCounters::begin_period() {
  const Row& others = rows_.front();
  if (by_topic_.size() == limits::kCountedTopics && others.total != others.at_current)
    remove_silent_rows();
  for (Row& row : rows_) row.at_previous = std::exchange(row.at_current, row.total);
}

void TopicCounters::remove_silent_rows() {
  std::uint32_t kept = 1;
  for (std::size_t i = 1; i < rows_.size(); ++i) {
    Row& row = rows_[i];
    if (row.total == row.at_previous) {
      rows_.front().total += row.total;
      rows_.front().at_current += row.total;
      by_topic_.erase(row.topic);
    } else {
      by_topic_[row.topic] = kept;
      std::swap(rows_[kept++], row);
    }
  }
  if (kept == rows_.size()) return;
  rows_.resize(kept);
  ++layout_;
}

EventCounts TopicCounters::sum() const {
  EventCounts sum;
  for (const Row& row : rows_) sum += row.total;
  return sum;
}

void TopicCounters::list(std::vector<TopicActivity>& out) const {
  for (const auto& [total, at_current, before, topic] : rows_) {
    if (total == EventCounts{}) continue;
    out.push_back({topic,
                   total,
                   {total.published - before.published, total.delivered - before.delivered,
                    total.dropped - before.dropped}});
  }
}

}  // namespace headrace
