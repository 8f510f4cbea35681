#include "core/base/invariant.h"
#include "core/engine/store_engine.h"

namespace headrace {

void JobTransfer::invariants() const {
  HEADRACE_INVARIANT(!offered_ && !taken_,
                     "An arriving transfer batch is delivered within one turn.");
  HEADRACE_INVARIANT(read_ != Read::kUnderWay || routes_.contains(served_),
                     "A read for a route that has ended is marked as outdated.");
  for (const auto& [queue, route] : routes_) {
    HEADRACE_INVARIANT(route.queue->spec.name == queue && !route.aim.to.is_zero(),
                       "A route leads from the queue of its name to a node.");
    HEADRACE_INVARIANT(!route.queue->halted.empty(),
                       "A queue whose jobs leave starts no job here.");
    HEADRACE_INVARIANT(
        !route.before_transfer || under_way_.contains(route.aim.to),
        "A route keeps its earlier position only while a transfer batch is under way.");
  }
  HEADRACE_INVARIANT(under_way_.empty() || plan_at_ != kNever,
                     "A timer looks after the transfer batches that are under way.");
  HEADRACE_INVARIANT(!attempt_ || leaving_, "A hand-over runs only at a node that is leaving.");
  HEADRACE_INVARIANT(!leaving_ || !leaving_->begun || !leaving_->heir.is_zero(),
                     "A hand-over sends jobs only after it has chosen a successor node.");
}

void StoreEngine::invariants() const {
  parts_.settings.invariants();
  parts_.owner->invariants();
  parts_.relay->invariants();
  parts_.scheduler->invariants();
  parts_.job_transfer->invariants();
  HEADRACE_INVARIANT(parts_.relay->conditions().room == parts_.room,
                     "The relay knows whether the disk is full.");
  HEADRACE_INVARIANT(!is_superseded() || node_.membership.left(),
                     "A superseded store has left the cluster.");
  HEADRACE_INVARIANT(
      !parts_.waiting.any(Awaits::kGeneration) || parts_.generation.is_asking() ||
          parts_.router.used_set().is_undecided() || !parts_.settings.up_to_date(),
      "Early adds wait only while the store asks for its generation, set or queues.");
  HEADRACE_INVARIANT(!parts_.waiting.any(Awaits::kRoutes) || !parts_.relay->conditions().routes(),
                     "Durable events wait only while their destinations are not known.");
}

}  // namespace headrace
