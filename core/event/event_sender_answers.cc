// EventSender: answers to requests, which go to one node.
#include <algorithm>

#include "core/event/event_sender.h"

namespace headrace {
namespace {

// Answers are numbered apart, so that the program's events have no gaps for their receivers.
constexpr std::uint64_t kAnswerSeq = 1ULL << 62;

}  // namespace

std::vector<NodeId> EventSender::last_destinations() const {
  std::vector<NodeId> nodes;
  if (last_aim_ == nullptr) return nodes;
  if (last_aim_->selective) {
    for (const auto& chosen : choice_.chosen()) nodes.push_back(chosen.node);
    return nodes;
  }
  if (last_aim_->local) nodes.push_back(self_.node);
  for (const EventLane* lane : last_aim_->lanes) nodes.push_back(lane->node());
  return nodes;
}

void EventSender::meet(const NodeId& node, Incarnation life) {
  EventLane* lane = find(node);
  // A request of an earlier life may arrive after the node has restarted.
  if (lane != nullptr && (life < lane->life() || (life == lane->life() && lane->open))) return;
  if (std::ranges::any_of(absent_, [&](const Absent& one) { return one.node == node && one.life < life; }))
    end_absence(node, life);
  if (lane != nullptr && lane->open) {
    close_lane(*lane);
    router_.remove(node);
  }
  if (lane == nullptr || lane->life() != life) lane = &open_lane(node, life);
  lane->open = true;
  lane->window.on_alive();
  beat_ = true;
  set_due(*lane);
}

const EventSender::Offered* EventSender::offer_to(const NodeId& node, Incarnation life,
                                                  wire::EventMessage& event,
                                                  const PayloadCopy* payload) {
  EventLane* lane = find(node);
  if (lane == nullptr || !lane->open || lane->life() != life) return nullptr;
  offered_ = {false, 1, {}, {}};
  patience_ = 0;
  payload_ = payload;
  event.seq = kAnswerSeq | ++answers_;
  send(event, {lane});
  return &offered_;
}

}  // namespace headrace
