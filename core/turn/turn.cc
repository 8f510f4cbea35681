#include "core/turn/turn.h"

#include <algorithm>

#include "core/base/check.h"
#include "headrace/limits/node.h"

namespace headrace {

WriteBatch& Turn::batch(Level level) {
  HEADRACE_CHECK(level != Level::kMemory);
  if (level == Level::kDisk) level_ = Level::kDisk;
  return batch_;
}

WriteBatch& Turn::batch_with_room(Level level, std::size_t bytes) {
  constexpr std::size_t kSpare = 256 << 10;  // For the small rows of callers that use batch().
  if (!batch_.empty() && batch_.bytes() + bytes + kSpare > limits::kCommitBytes) {
    full_.push_back(std::exchange(batch_, {}));
  }
  return batch(level);
}

After Turn::after(Level level) const {
  switch (level) {
    case Level::kMemory: return {};
    case Level::kOs: return {.written = kLast};
    case Level::kDisk: return {.synced = kLast};
  }
  return {};
}

void Turn::reuse(Output&& done) {
  constexpr std::size_t kKept = 8192;
  HEADRACE_CHECK(actions_.empty());
  done.actions.clear();
  if (done.actions.capacity() <= kKept) actions_.swap(done.actions);
}

Turn::Output Turn::end() {
  Output output{
      {}, std::exchange(reads_, {}), std::exchange(actions_, {}), std::exchange(later_, {})};
  const bool damage = std::exchange(damage_, false);
  if (!batch_.empty() || (damage && full_.empty())) full_.push_back(std::exchange(batch_, {}));
  for (auto& batch : full_)
    output.commits.push_back({++last_commit_, Level::kOs, std::move(batch), false, damage});
  full_.clear();
  Commit* last = output.commits.empty() ? nullptr : &output.commits.back();
  if (last != nullptr) {
    // A level that was asked for without writing anything holds for the next batch.
    last->level = std::exchange(level_, Level::kOs);
    if (last->level == Level::kDisk) last_synced_ = last_commit_;
  }
  for (auto& read : output.reads) read.after = std::min(read.after, last_commit_);
  const auto settle = [&](After& after) {
    // If this turn wrote nothing, the condition applies to the earlier commits.
    after.limit(last_commit_);
    const bool early = last != nullptr && after.written == last_commit_;
    if (early && last->level == Level::kDisk) last->early = true;
  };
  for (auto& [after, action] : output.actions) settle(after);
  for (auto& [after, continuation] : output.later) settle(after);
  return output;
}

}  // namespace headrace
