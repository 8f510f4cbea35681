#include "core/peer/activity_log.h"

#include <algorithm>
#include <utility>

namespace headrace {

void ActivityLog::record(MonoTime now, const call::HistorySample& sample, call::LinkTotals links) {
  // The totals of streams are stored, so they do not begin at zero.
  if (samples_.empty()) current_links_ = links;
  previous_links_ = std::exchange(current_links_, std::move(links));
  if (samples_.size() == limits::kHistorySamples) samples_.pop_front();
  samples_.push_back({now, sample});
  next_sample_ = now + limits::kActivityPeriod;
}

call::NodeHistory ActivityLog::history(MonoTime now, const call::HistorySample& present) const {
  call::NodeHistory history;
  history.samples.reserve(samples_.size() + 1);
  for (const auto& [time, sample] : samples_)
    history.samples.emplace_back(sample).age = std::chrono::floor<Millis>(now - time);
  history.samples.push_back(present);
  return history;
}

Millis ActivityLog::recent_span(MonoTime now) const {
  if (samples_.empty()) return {};
  const auto& begin = samples_[samples_.size() - std::min<std::size_t>(samples_.size(), 2)];
  return std::chrono::floor<Millis>(now - begin.time);
}

std::vector<call::LinkCounts> ActivityLog::recent_links(const call::LinkTotals& present) const {
  using call::LinkCounts;
  std::vector<LinkCounts> links;
  for (auto [node, link] : present) {
    if (const auto before = previous_links_.find(node); before != previous_links_.end()) {
      // A total falls when a stream is removed.
      for (const auto count :
           {&LinkCounts::events_sent, &LinkCounts::events_dropped, &LinkCounts::durable_events_sent,
            &LinkCounts::jobs_moved, &LinkCounts::jobs_received})
        link.*count -= std::min(link.*count, before->second.*count);
    }
    if (link == LinkCounts{} || links.size() == limits::kMembers) continue;
    links.emplace_back(link).node = node;
  }
  return links;
}

}  // namespace headrace
