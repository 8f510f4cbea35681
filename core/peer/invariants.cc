#include "core/base/invariant.h"
#include "core/engine/store_engine.h"
#include "core/peer/peer.h"

namespace headrace {

void Peer::invariants() const {
  node_.membership.invariants();
  intake_.invariants();
  router_.invariants();
  if (engine_) engine_->invariants();
  for (const auto& [node, figures] : pings_) {
    HEADRACE_INVARIANT(node_.membership.find(node) != nullptr,
                       "No round trip is kept for a node that is forgotten.");
  }
  for (const auto& [node, release] : releases_) {
    HEADRACE_INVARIANT(node_.membership.find(node) != nullptr,
                       "No release is kept for a node that is forgotten.");
  }
  HEADRACE_INVARIANT(gate_.reached().synced <= gate_.reached().written,
                     "A commit is written before it is synced.");
  HEADRACE_INVARIANT(gate_.reached().written < turn_.commit(),
                     "Only commits of earlier turns are reported as written.");
}

}  // namespace headrace
