// Unrouted is the line of the events that wait until the node knows the durable registrations.
//
// Every published event passes through fan_out(), at once or when it leaves this line. An event
// that matches no registration goes to Unmatched, or is counted in this line's head if it needs none.
//
// Owned by the Relay and called by one thread. Nothing blocks.
#pragma once

#include "core/outbox/line.h"
#include "core/outbox/registrations.h"
#include "core/outbox/unmatched.h"

namespace headrace::outbox {

class Unrouted final : public Line {
 public:
  // `registrations` and `unmatched` must outlive this.
  Unrouted(Lines& lines, const FoundLine& found, Registrations& registrations,
           Unmatched& unmatched);

  // Appends `row`, which holds `event`, to the stream of each destination.
  void fan_out(Turn& turn, const EventRow& event, const Registrations::Route& route, Bytes& row);
  // Routes the waiting events without waiting for their sync. Under steady load some event always
  // awaits its sync, so the line would never empty and every event would be written twice.
  void catch_up(Turn& turn) { route_up_to(turn, last_sealed()); }
  std::uint64_t no_destination() const { return head().counts.skipped; }

 private:
  void move(Turn& turn) override { route_up_to(turn, last_free(turn.mono)); }
  void route_up_to(Turn& turn, Number last);

  Registrations& registrations_;
  Unmatched& unmatched_;
  bool writing_ = false;  // Routing pauses until a large batch is written.
};

}  // namespace headrace::outbox
