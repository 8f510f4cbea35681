#include "core/base/invariant.h"
#include "core/engine/store_engine.h"

namespace headrace {

void StoreEngine::invariants() const {
  parts_.settings.invariants();
  parts_.owner->invariants();
  parts_.relay->invariants();
  parts_.scheduler->invariants();
  HEADRACE_INVARIANT(parts_.relay->conditions().room == parts_.room,
                     "The relay knows whether the disk is full.");
  HEADRACE_INVARIANT(!is_superseded() || node_.membership.left(),
                     "A superseded store has left the cluster.");
  HEADRACE_INVARIANT(!parts_.waiting.any(Awaits::kGeneration) || parts_.generation.is_asking(),
                     "Adds wait for the generation only while the store asks for it.");
  HEADRACE_INVARIANT(!parts_.waiting.any(Awaits::kRoutes) || !parts_.relay->conditions().routes(),
                     "Durable events wait only while their destinations are not known.");
}

}  // namespace headrace
