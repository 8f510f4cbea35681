#include "core/base/invariant.h"
#include "core/replica/replica.h"

namespace headrace::replica {

void Log::invariants() const {
  HEADRACE_INVARIANT(base() <= evicted_ && evicted_ <= applied_,
                     "Only applied entries are evicted.");
  for (Index index = applied_ + 1; index <= last(); ++index) {
    HEADRACE_INVARIANT(slot(index).entry, "An entry that is not applied is in memory.");
    HEADRACE_INVARIANT(term_at(index) >= term_at(index - 1), "The terms of the log ascend.");
  }
  for (const auto& [index, config] : pending_)
    HEADRACE_INVARIANT(index > applied_ && index <= last(), "A pending Config is in the log.");
}

void Replica::invariants() const {
  const Log& log = self_.log;
  log.invariants();
  HEADRACE_INVARIANT(self_.readable <= log.applied(), "Only applied entries are readable.");
  HEADRACE_INVARIANT(!primary_ || self_.is_voter(), "The primary is a voter.");
  HEADRACE_INVARIANT(!self_.is_blank() || (log.last() == 0 && writes_.empty()),
                     "A blank replica has no log, and writes nothing.");
}

}  // namespace headrace::replica
