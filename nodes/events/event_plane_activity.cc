// EventPlane: the counts by topic and by link, and the registrations, for the console.
#include "core/call/answers.h"
#include "nodes/events/event_plane.h"

namespace headrace::runtime {

EventCounts EventPlane::event_totals() const {
  const Lock lock(mutex_);
  auto totals = machine_.sender().topics().sum();
  return totals += machine_.intake().topics().sum();
}

void EventPlane::count_links(call::LinkTotals& links) const {
  const Lock lock(mutex_);
  machine_.sender().count_links(links);
}

void EventPlane::begin_activity_period() {
  const Lock lock(mutex_);
  machine_.begin_activity_period();
}

void EventPlane::list_topics(call::NodeActivity& activity) const {
  Lock lock(mutex_);
  machine_.sender().topics().list(activity.topics);
  machine_.intake().topics().list(activity.topics);
  auto rows = list_registrations(limits::kListedRegistrations);
  const bool is_cut = rows.size() == limits::kListedRegistrations;
  const auto all = is_cut ? runners_.size() : rows.size();
  lock.unlock();
  std::size_t listed = 0;
  for (std::size_t bytes = 0; listed < rows.size(); ++listed) {
    const RegistrationInfo& row = rows[listed];
    bytes += row.topic.size() + row.where.size() + row.group.size();
    if (bytes > limits::kListedRegistrationBytes) break;
  }
  rows.resize(listed);
  activity.unlisted_registrations = all - listed;
  activity.registrations = call::to_body(Answer(std::move(rows)), {}).value_or(Bytes{});
}

}  // namespace headrace::runtime
