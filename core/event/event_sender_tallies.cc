// EventSender: tells each node how many events have matched its interests, and keeps counting for
// the nodes that are believed dead.
#include <algorithm>

#include "core/base/timers/events.h"
#include "core/event/event_sender.h"
#include "core/flow/period.h"

namespace headrace {

void EventSender::send_tally(EventLane& lane, MonoTime now) {
  if (!lane.is_tally_due || now < lane.tally_at || !lane.window.fits(wire::Tally::kMostBytes))
    return;
  lane.tally_at = now + kWindowPeriod;
  auto tally = router_.take_tally(lane.node(), lane.waiting.size() + lane.backlog().size());
  lane.is_tally_due = !tally.is_exact || tally.counts.size() == wire::Tally::kMostCounts;
  // Most pairs of nodes exchange no event, and need no connection for a tally.
  if (lane.window.used() == 0)
    std::erase_if(tally.counts, [](const auto& count) { return count.events == 0; });
  if (tally.counts.empty()) return;
  Bytes message;
  encode(message, tally);
  lane.patience = 0;
  const auto before = lane.bytes();
  lane.add_message(message);
  on_filled(lane, before);
}

// An earlier tally may have been lost.
void EventSender::repeat_tally(EventLane& lane) {
  router_.repeat_tally(lane.node());
  lane.is_tally_due = beat_ = true;
}

void EventSender::begin_absence(const EventLane& lane, MonoTime now) {
  if (!router_.set_absent(lane.node())) return;
  absent_.push_back({lane.node(), lane.life(), now + timers::kMissesCountedFor});
  end_absences(now);
}

// Returns whether the node was absent in this life, so that its counts go on.
bool EventSender::end_absence(const NodeId& node, Incarnation life) {
  const auto found = std::ranges::find(absent_, node, &Absent::node);
  if (found == absent_.end()) return false;
  const bool has_returned = found->life == life;
  absent_.erase(found);
  if (!has_returned) router_.remove(node);
  return has_returned;
}

void EventSender::end_absences(MonoTime now) {
  while (!absent_.empty() &&
         (absent_.front().until <= now || absent_.size() > limits::kAbsentSubscribers)) {
    router_.remove(absent_.front().node);
    absent_.pop_front();
  }
}

}  // namespace headrace
