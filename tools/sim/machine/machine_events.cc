// The events of a simulated machine in each turn.
#include "tools/sim/machine/process.h"

namespace headrace::sim {

EventProgram& Machine::event_program() const { return *process_->event_program; }

template <OneOf<ClientSubscribe, ClientChange, ClientUnsubscribe> OfClient>
void Machine::act(OfClient& action) {
  event_program().serve(action);
}
template void Machine::act(ClientSubscribe&);
template void Machine::act(ClientChange&);
template void Machine::act(ClientUnsubscribe&);

void Machine::tell(const std::string& what) {
  if (world_.trace.written()) world_.trace.detail(world_.events.now(), named() + " " + what);
}

// In each turn, before the Peer's is ended: it takes messages for the control lane.
void Machine::flush_events() {
  Plane& plane = event_program().plane();
  const auto at = now();
  if (at.mono >= plane.next_timer()) plane.tick(at.mono);
  plane.flush(*process_->peer, at, [this](const NodeId& to, Bytes frame) {
    const auto link = process_->links.find(to);
    if (link == process_->links.end()) return;
    tell("sends a frame of " + std::to_string(frame.size()) + " bytes to m" +
         std::to_string(world_.ledger.machine_of(to)));
    world_.network.send(plan_.number, machine_at(link->second.reach.data), wire::Lane::kData,
                        std::move(frame));
  });
  for (const auto id : plane.take_runnable()) event_program().run_callbacks(id);
}

}  // namespace headrace::sim
