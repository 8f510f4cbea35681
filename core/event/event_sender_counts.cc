// EventSender: counts the events that are dropped, and reports the nodes that are behind.
#include <algorithm>

#include "core/event/event_sender.h"

namespace headrace {

void EventSender::count_dropped(EventLane& lane, std::string_view topic, std::uint64_t events) {
  count_lost(topic, events);
  lane.dropped += events;
  lane.is_tally_due = true;
  slow_.dropped(lane.node(), events);
}

void EventSender::drop(EventLane& lane, EventParcel& parcel) {
  ++parcel.dropped;
  count_dropped(lane, parcel.event.topic, 1);
  if (retained_.holds(parcel.event)) repeat_latest(lane, parcel.event.seq);
}

void EventSender::count_links(call::LinkTotals& links) const {
  for (const auto& [node, lane] : lanes_) {
    links[node].events_sent = lane->events_sent;
    links[node].events_dropped = lane->dropped;
  }
}

std::size_t EventSender::unconfirmed_nodes() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      lanes_, [](const auto& lane) { return lane.second->is_unconfirmed(); }));
}

EventSender::Listeners EventSender::listeners(std::string_view topic) const {
  const auto route = router_.route(topic);
  if (!route) return {};
  std::set<NodeId> nodes(route->remotes.begin(), route->remotes.end());
  if (route->local) nodes.insert(self_.node);
  for (const auto& wisher : route->wishers) nodes.insert(wisher.node);
  for (const auto& group : route->groups) {
    for (const auto& member : group.members) nodes.insert(member.node);
  }
  Listeners listeners;
  for (const NodeId& node : nodes) {
    const auto lane = lanes_.find(node);
    ++(lane == lanes_.end() || lane->second->window.session().exists() ? listeners.open
                                                                       : listeners.opening);
  }
  return listeners;
}

bool EventSender::wants_link_news(MonoTime now) const {
  return now >= link_news_at_ + kLaneStall && std::ranges::any_of(waiting_, &EventLane::stalled);
}

void EventSender::on_sending(const std::vector<NodeId>& nodes, MonoTime now) {
  link_news_at_ = now;
  for (const NodeId& node : nodes) {
    if (EventLane* lane = find(node)) lane->sending_at = now;
  }
}

bool EventSender::is_ahead_of_fast_lane(std::size_t bytes, MonoTime now) const {
  return std::any_of(waiting_.begin(), waiting_.end(), [&](const EventLane* lane) {
    return lane->held > bytes && lane->is_fast(now);
  });
}

std::vector<SlowWatch<NodeId>::News> EventSender::take_slow(MonoTime now) {
  return slow_.take(now, [this](const NodeId& node) {
    const EventLane* lane = find(node);
    if (lane == nullptr || !lane->open) return true;  // no member any more
    return lane->waiting.empty() && !lane->refused() && lane->window.room() > 0;
  });
}

}  // namespace headrace
