// EventProgram: the program of a simulated process as it registers for events, publishes them and
// sends requests, and the workers that run its callbacks. Each delivery is reported to the
// EventLedger.
//
// An EventProgram outlives a Peer that opens again within the same process. It must be owned by a
// shared_ptr, because scheduled callbacks check whether it still exists.
#pragma once

#include <memory>
#include <utility>

#include "tools/sim/machine/plane.h"
#include "tools/sim/machine/process_context.h"

namespace headrace::sim {

class EventProgram final : public std::enable_shared_from_this<EventProgram> {
 public:
  EventProgram(const Surroundings& world, ProcessContext context, NodeId id,
               Incarnation incarnation)
      : world_(world), context_(std::move(context)), plane_(world.events, id, incarnation) {}

  void add_wish(EventLedger::WishNumber number);
  void remove_wish(EventLedger::WishNumber number);
  void publish(EventLedger::EventNumber number, Nanos patience);
  void ask(EventLedger::EventNumber number, Nanos patience);
  void serve(const auto& action_of_client) {
    plane_.serve(action_of_client);
    context_.wake();
  }
  // Gives a worker to a registration that has events waiting.
  void run_callbacks(RegistrationId id);

  Plane& plane() { return plane_; }

 private:
  void end_callbacks(RegistrationId id, Nanos took);

  Surroundings world_;
  ProcessContext context_;  // Its after() is not used, because that is bound to the first Peer.
  Plane plane_;
};

}  // namespace headrace::sim
