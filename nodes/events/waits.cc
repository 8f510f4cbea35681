#include "nodes/events/waits.h"

#include <algorithm>
#include <vector>

#include "transport/system/mutex.h"

namespace headrace::runtime {

namespace {

struct Wait {
  const void* from;  // owners of callbacks
  const void* to;
};

// Never destroyed: threads may outlive main().
struct Waits {
  transport::Mutex mutex;
  std::vector<Wait> all HEADRACE_GUARDED_BY(mutex);

  // Whether the callbacks of `from` wait for those of `to`, directly or indirectly.
  bool lead(const void* from, const void* to) const HEADRACE_REQUIRES(mutex) {
    if (from == to) return true;
    for (const auto& wait : all) {
      if (wait.from == from && lead(wait.to, to)) return true;
    }
    return false;
  }
};
Waits& waits = *new Waits;

thread_local const Running* running = nullptr;  // the innermost

}  // namespace

Running::Running(const void* owner) : owner_(owner), outer_(running) { running = this; }
Running::~Running() { running = outer_; }

Waiting::Waiting(const void* owner) : owner_(owner) {
  if (running == nullptr) return;  // nobody waits for this thread
  const transport::MutexLock lock(waits.mutex);
  for (const auto* at = running; at != nullptr; at = at->outer_) {
    possible_ = possible_ && !waits.lead(owner, at->owner_);
  }
  if (!possible_) return;
  for (const auto* at = running; at != nullptr; at = at->outer_) {
    waits.all.push_back({at->owner_, owner});
  }
}

Waiting::~Waiting() {
  if (running == nullptr || !possible_) return;
  const transport::MutexLock lock(waits.mutex);
  for (const auto* at = running; at != nullptr; at = at->outer_) {
    const auto same = [&](const Wait& wait) {
      return wait.from == at->owner_ && wait.to == owner_;
    };
    waits.all.erase(std::find_if(waits.all.begin(), waits.all.end(), same));
  }
}

}  // namespace headrace::runtime
