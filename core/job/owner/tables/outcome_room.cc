#include "core/job/owner/tables/outcome_room.h"

#include <algorithm>
#include <utility>

#include "core/base/words.h"

namespace headrace::job {
namespace {

constexpr std::uint64_t kReclaimedPerSecond = 2 << 20;
constexpr std::size_t kMostTopics = 1'024;
constexpr Millis kWrittenWithin{2'000};

// The store has the same bytes in logs, in tables and in the output of a compaction for a while.
std::uint64_t while_written(std::uint64_t bytes) {
  constexpr std::uint64_t kMostCopies = 24 << 20;
  return bytes + std::min(2 * bytes, kMostCopies);
}

}  // namespace

void OutcomeRoom::set_disk(bool room, std::uint64_t spare_bytes) {
  if (room == room_ && spare_bytes == spare_) return;
  if (spare_bytes < spare_) unseen_ -= std::min(unseen_, spare_ - spare_bytes);
  room_ = room;
  spare_ = spare_bytes;
  if (is_spare(kAllowance, 0)) allowance_ = kAllowance;
  has_changed_ = true;
}

bool OutcomeRoom::is_spare(std::uint64_t bytes, std::uint64_t unseen) const {
  return room_ && while_written(bytes + unseen) <= spare_;
}

bool OutcomeRoom::take(MonoTime now, Size size) {
  const auto bytes = size.lasting + size.passing;
  if (bytes == 0) return true;
  if (now >= unseen_until_) {
    unseen_ = 0;
    unseen_until_ = now + kWrittenWithin;
  }
  if (!is_spare(bytes, unseen_)) {
    const bool needs_allowance = !is_spare(size.lasting, unseen_);
    if (needs_allowance && size.lasting > allowance_) return false;
    if (size.passing > 0 && now < next_passing_) return false;
    if (needs_allowance) allowance_ -= size.lasting;
    next_passing_ = std::max<MonoTime>(next_passing_, now - Millis{1'000}) +
                    Micros{size.passing * 1'000'000 / kReclaimedPerSecond};
  }
  unseen_ += bytes;
  return true;
}

void OutcomeRoom::expect(const std::string& topic, std::uint64_t lasting) {
  const auto at = topics_.find(topic);
  if (at == topics_.end()) {
    if (lasting > 0 && topics_.size() < kMostTopics) topics_[topic].lasting = lasting;
  } else if (lasting > 0) {
    at->second.lasting = lasting;
    has_changed_ = true;
  } else {
    is_release_due_ = is_release_due_ || at->second.waits;
    topics_.erase(at);
  }
}

OutcomeRoom::Start OutcomeRoom::may_start(const std::string& topic, std::uint64_t running) {
  const auto at = topics_.find(topic);
  if (at == topics_.end() || fits(at->second.lasting * (running + 1))) return Start::kNow;
  if (fits(at->second.lasting)) {
    has_stalled_ = true;
    return Start::kAfterOthers;
  }
  at->second.waits = true;
  return Start::kWhenFreed;
}

bool OutcomeRoom::take_release() {
  if (std::exchange(has_changed_, false)) {
    for (auto& [name, topic] : topics_) {
      if (fits(topic.lasting) && std::exchange(topic.waits, false)) is_release_due_ = true;
    }
    if (is_ample()) topics_.clear();
  }
  return std::exchange(is_release_due_, false);
}

void OutcomeRoom::log_wait(Turn& turn, const std::string& topic, std::uint64_t bytes) {
  if (turn.mono < next_log_) return;
  if (const auto at = topics_.find(topic); bytes == 0 && at != topics_.end())
    bytes = at->second.lasting;
  next_log_ = turn.mono + std::chrono::minutes{1};
  turn.note(
      LogCode::error("job.waits_for_disk"),
      "jobs of " + topic + " wait, because storing what one of them returns or adds needs " +
          format_size(while_written(bytes)) + ", and the store's disk has " +
          format_size(room_ ? spare_ : 0) +
          " left for jobs; free some space, or remove their workflow with `headrace job remove`");
}

}  // namespace headrace::job
