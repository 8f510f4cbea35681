// EventSender: opens and closes the lanes as members come and go.
#include "core/event/event_id.h"
#include "core/event/event_sender.h"
#include "headrace/limits/fields.h"

namespace headrace {

EventLane& EventSender::open_lane(const NodeId& node, Incarnation life) {
  // A lane stays until its node is forgotten: one that was only believed dead goes on with its numbers.
  if (lanes_.size() >= limits::kMembers) {
    std::erase_if(lanes_, [](const auto& lane) { return !lane.second->open; });
  }
  const wire::FrameHead head{
      wire::kProtocolVersion, self_.cluster, self_.node, self_.life, node, life};
  auto lane = std::make_unique<EventLane>(head, spare_);
  if (const EventLane* earlier = find(node)) lane->events_sent = earlier->events_sent;
  return *(lanes_[node] = std::move(lane));
}

void EventSender::close_lane(EventLane& lane) {
  drop_waiting(lane, Dropped::kAll);
  queued_ -= lane.bytes();
  count_lost({}, lane.clear());
  lane.on_room();
  lane.latest.on_missed(0);  // If the node returns, it has missed all that was published meanwhile.
  lane.open = lane.ready = lane.due = false;
  std::erase(ready_, &lane);
  std::erase(due_, &lane);
}

Result<void> EventSender::set_member(const NodeId& node, Incarnation life, BytesView advert) {
  RegistrationAdvert interests;
  wire::Reader in(advert);
  if (!advert.empty()) decode(in, interests);
  if (!in.ok()) return fail(Code::kProtocol, "the list of registrations cannot be read");
  if (node == self_.node) return {};  // its own registrations are known first-hand
  const bool has_returned = end_absence(node, life);
  EventLane* lane = find(node);
  if (lane != nullptr && lane->life() != life) {
    close_lane(*lane);
    router_.remove(node);
    lane = nullptr;
  }
  if (lane == nullptr) {
    if (interests.interests.empty() && !has_returned) return {};
    lane = &open_lane(node, life);
  }
  if (auto set = router_.set_advert(node, interests); !set) return set;
  lane->latest.follow(interests.interests, latest_finder());
  if (!lane->latest.is_idle()) owed_latest_.insert(node);
  if (has_returned) repeat_tally(*lane);
  lane->open = lane->is_tally_due = true;
  lane->window.on_alive();
  beat_ = true;
  set_due(*lane);
  return {};
}

void EventSender::remove_member(const NodeId& node, MonoTime now, bool may_return) {
  EventLane* lane = find(node);
  if (!may_return) {
    std::erase_if(absent_, [&](const Absent& one) { return one.node == node; });
    router_.remove(node);
  } else if (lane != nullptr) {
    begin_absence(*lane, now);
  }
  if (lane == nullptr) return;
  close_lane(*lane);
  promote_all(now);
}

void EventSender::restart(Incarnation life) {
  for (const auto& [node, lane] : lanes_) {
    router_.remove(node);
    close_lane(*lane);
  }
  end_absences(kNever);
  router_.reset_tally(self_.node);
  lanes_.clear();
  aims_.clear();
  last_aim_ = nullptr;
  self_.life = life;
  id_high_ = event_id(self_.node, life, 0).high();
}

}  // namespace headrace
