// The invariants of best-effort events: the sender with its lanes, and the intake with its queues.
#include "core/base/invariant.h"
#include "core/event/event_machine.h"
#include "headrace/limits/events.h"

namespace headrace {

void EventLane::invariants() const {
  window.invariants();
  std::size_t framed = 0;
  for (const Frame& frame : frames_) {
    HEADRACE_INVARIANT(!frame.is_open() || &frame == &frames_.back(),
                       "Only the last frame is open.");
    framed += frame.is_open() ? frame.end : frame.bytes.size();
  }
  HEADRACE_INVARIANT(bytes_ == framed, "A lane counts the bytes of its frames.");
  std::size_t taken_over = 0;
  const auto count = [&](const EventWaiting& event) {
    HEADRACE_INVARIANT((event.awaited ? event.parcel->waiting : event.parcel->lanes) > 0,
                       "An event that waits for room counts the lane that holds it.");
    if (!event.awaited) taken_over += event.parcel->size();
  };
  for (const EventWaiting& event : waiting) {
    count(event);
    HEADRACE_INVARIANT(!backlog_.holds(event.parcel->event.topic),
                       "An event waits in the backlog if the backlog holds its topic.");
  }
  backlog_.for_each(count);
  HEADRACE_INVARIANT(held == taken_over && held <= limits::kLaneBacklogBytes,
                     "A lane counts the bytes that it has taken over, which are within the limit.");
  HEADRACE_INVARIANT(open || (empty() && !waits()), "A lane to a former member holds no event.");
  HEADRACE_INVARIANT(ready == (has_frame_to_send() && !refused()),
                     "A lane is ready exactly if it has a frame to send and its socket has room.");
  HEADRACE_INVARIANT(referenced_.empty() || referenced_.front().first > window.released(),
                     "A lane holds a shared payload only while the payload is in the window.");
  HEADRACE_INVARIANT(told <= dropped, "A node is told only of events that were dropped.");
}

void EventSender::invariants() const {
  std::size_t queued = 0, held = 0, ready = 0, due = 0, waiting = 0;
  for (const auto& [node, lane] : lanes_) {
    lane->invariants();
    queued += lane->bytes();
    held += lane->held;
    ready += lane->ready ? 1U : 0U;
    due += lane->due ? 1U : 0U;
    waiting += lane->waits() ? 1U : 0U;
  }
  HEADRACE_INVARIANT(queued_ == queued, "The sender counts the bytes of the frames of all lanes.");
  HEADRACE_INVARIANT(topics_.sum().dropped >= dropped_,
                     "The counts by topic include each event that the sender has dropped.");
  HEADRACE_INVARIANT(held_ <= held && (held_ == 0) == (held == 0),
                     "The sender counts a payload once, however many lanes have taken it over.");
  HEADRACE_INVARIANT(held_ <= limits::kEventBacklogBytes,
                     "The payloads that the sender has taken over stay within their limit.");
  HEADRACE_INVARIANT(ready_.size() == ready && due_.size() == due && waiting_.size() == waiting,
                     "The sender lists exactly the lanes that are ready, due or waited for.");
}

void RegistrationQueue::invariants() const {
  HEADRACE_INVARIANT(taken_ <= charge_ && (taken_ == charge_) == empty(),
                     "A queue is charged for its running batches and its waiting batches.");
  HEADRACE_INVARIANT(events_ >= waiting_.size() && (events_ == 0) == empty(),
                     "A queue counts at least one event for each waiting batch.");
  HEADRACE_INVARIANT(empty() || scheduled, "A queue with waiting events has a worker.");
}

void EventIntake::invariants() const {
  std::size_t charge = 0, spent = 0;
  for (const auto& [id, taker] : takers_) {
    taker.queue.invariants();
    HEADRACE_INVARIANT(!taker.spent || taker.queue.charge() > 0,
                       "A registration whose count has run out ends with its last callback.");
    charge += taker.queue.charge();
    spent += taker.spent ? 1 : 0;
  }
  HEADRACE_INVARIANT(waiting_ == charge, "The intake counts the bytes of all its queues.");
  HEADRACE_INVARIANT(takers_.size() == registrations_.size() + spent,
                     "Each queue belongs to a registration, or to one whose count has run out.");
  std::size_t held_back = 0, watched = 0;
  for (const auto& [node, source] : sources_) {
    source->window.invariants();
    std::uint64_t pending = 0;
    for (const Pending& frame : source->pending) pending += frame.bytes();
    HEADRACE_INVARIANT(source->window.held() == pending,
                       "A link's window holds exactly the bytes that have not reached the queues.");
    held_back += source->pending.empty() ? 0U : 1U;
    watched += source->watched ? 1U : 0U;
  }
  HEADRACE_INVARIANT(held_back_.size() == held_back && watched_.size() == watched,
                     "The intake lists exactly the links that are held back or watched.");
  HEADRACE_INVARIANT(held_back == 0 || resume_at_ != kNever,
                     "A timer resumes the links that are held back.");
}

void EventMachine::invariants() const {
  sender_.invariants();
  intake_.invariants();
  for (const Local& local : local_) {
    HEADRACE_INVARIANT(local.parcel->waiting > 0 && local_at_ != kNever,
                       "An event that waits for a local queue is counted, and is tried again.");
  }
}

}  // namespace headrace
