#include "core/client/stall_watch.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/base/timers/replicas.h"

namespace headrace::client {
namespace {

enum StallGroup : std::uint8_t { kAdds, kLookups, kRecords, kSearches };

// It counts from the first repeat, like timers::kCallStalls.
constexpr Millis kSearchStalls{9000};
constexpr Millis kStallIsForgotten{30'000};
constexpr std::size_t kSlowLinkBytesPerMilli = 256;
constexpr unsigned kMostDoublings = 6;

template <typename... Calls>
bool is_one_of(const call::Any& call) {
  return (std::holds_alternative<Calls>(call) || ...);
}

// Empty if the call concerns the node itself, so that no other node can help.
std::optional<StallGroup> stall_group_of(const call::Any& call) {
  if (call::adds(call)) return kAdds;
  if (is_one_of<call::GetJob, call::WaitJob>(call)) return kLookups;
  if (is_one_of<call::FindJobs, call::ChangeJobs>(call)) return kSearches;
  if (is_one_of<call::ChangeSchedule, call::ViewSchedules, call::ChangeQueue, call::ViewQueues,
                call::ChangeSetting>(call))
    return kRecords;
  return {};
}

}  // namespace

void StallWatch::on_unanswered(MonoTime now, const call::Any& call, std::size_t bytes) {
  const auto index = stall_group_of(call);
  if (!index) return;
  Group& group = groups_[*index];
  const Millis transfer{static_cast<Millis::rep>(bytes / kSlowLinkBytesPerMilli)};
  group.since = std::min(group.since, now);
  group.last = now;
  group.allowed = std::max(group.allowed,
                           (*index == kSearches ? kSearchStalls : timers::kCallStalls) + transfer);
}

void StallWatch::on_answered(const call::Any& call) {
  if (const auto index = stall_group_of(call)) groups_[*index] = {};
}

void StallWatch::on_moved(MonoTime now) {
  for (Group& group : groups_) {
    if (group.due() <= now) group.moves = std::min(group.moves + 1, kMostDoublings);
  }
  stop_timers();
}

void StallWatch::stop_timers() {
  for (Group& group : groups_) group = {.moves = group.moves};
}

void StallWatch::stop_old_timers(MonoTime now) {
  for (Group& group : groups_) {
    if (now >= group.last + std::max(kStallIsForgotten, group.allowed))
      group = {.moves = group.moves};
  }
}

MonoTime StallWatch::due() const {
  auto first = kNever;
  for (const Group& group : groups_) first = std::min(first, group.due());
  return first;
}

MonoTime StallWatch::Group::due() const {
  return since == kNever ? since : since + allowed * (1U << moves);
}

}  // namespace headrace::client
