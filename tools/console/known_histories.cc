#include "tools/console/known_histories.h"

#include <utility>

#include "headrace/limits/activity.h"

namespace headrace::console {

void KnownHistories::remember(Entry entry) {
  const transport::MutexLock lock(mutex_);
  entries_.remove_if(
      [&](const Entry& known) { return known.owner == entry.owner && known.queue == entry.queue; });
  entries_.push_back(std::move(entry));
  if (entries_.size() > limits::kConsoleHistories) entries_.pop_front();
}

std::vector<KnownHistories::Entry> KnownHistories::of(const std::string& queue) const {
  const transport::MutexLock lock(mutex_);
  std::vector<Entry> found;
  for (const Entry& entry : entries_) {
    if (entry.queue == queue) found.push_back(entry);
  }
  return found;
}

}  // namespace headrace::console
