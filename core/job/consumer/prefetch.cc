#include "core/job/consumer/prefetch.h"

#include <algorithm>

#include "core/job/consumer/job_intake.h"
#include "headrace/limits/windows.h"

namespace headrace::job {
namespace {

// Returning a job and fetching it again costs about as much as a tiny job. Tiny jobs therefore
// stay, unless so many wait that the urgent job would be delayed noticeably.
constexpr Millis kTinyJob{1};
constexpr Millis kNoticeableWait{250};
// Jobs that start within this time stay, so that no slot is idle until the urgent job arrives.
constexpr Millis kRefillTime{5};
// The pauses between two reviews keep their cost at a few percent.
constexpr Millis kLeastPause{100};
constexpr Micros kPausePerReturned{200};
constexpr Micros kPausePerWaiting{10};
// One late run lowers the watermark of a quick consumer for a moment. That returns no job.
constexpr Millis kSurplusLasts{100};

}  // namespace

bool Prefetch::is_news(const SenderKey& sender, std::uint8_t priority) const {
  const auto backlog = backlogs_.find(sender);
  return backlog == backlogs_.end() || backlog->second < priority;
}

void Prefetch::on_arrival(HeldJob& job, bool first, bool backlog) {
  if (first) {
    lowest_ = UINT8_MAX;
    backlogs_.clear();
    urgent_.clear();
    contested_ = false;
  }
  const auto priority = job.priority;
  lowest_ = std::min(lowest_, priority);
  if (priority == lowest_ && backlogs_.empty()) return;
  job.displaces_others = is_news(job.from, priority);
  if (backlog) {
    backlogs_[job.from] = priority;
  } else {
    backlogs_.erase(job.from);
  }
  if (const auto at = urgent_.find(job.from);
      at != urgent_.end() && at->second.priority <= priority)
    urgent_.erase(at);
  contested_ |= priority > lowest_;
}

void Prefetch::on_urgent(const SenderKey& sender, std::uint8_t priority, bool lacks_credit) {
  if (priority <= lowest_ || urgent_.size() >= limits::kWindowSenders) return;
  urgent_[sender] = {priority, lacks_credit && is_news(sender, priority)};
  contested_ = true;
}

void Prefetch::on_start(const HeldJob& job) {
  if (job.priority < owed_below_) owed_below_ = 0;
}

bool Prefetch::review_due(MonoTime now, Nanos pace, std::size_t waiting) const {
  return contested_ && now >= review_at_ &&
         (pace >= kTinyJob || pace * static_cast<Nanos::rep>(waiting) >= kNoticeableWait);
}

std::unordered_set<const HeldJob*> Prefetch::displaced(MonoTime now, Nanos pace,
                                                       const Waiting& waiting) {
  // The highest priority after the current job: per sender, and among jobs that displace others.
  std::map<SenderKey, std::uint8_t> behind;
  std::uint8_t behind_all = 0;
  for (const auto& [sender, urgent] : urgent_) {
    behind[sender] = urgent.priority;
    if (urgent.displaces_others) behind_all = std::max(behind_all, urgent.priority);
  }
  std::unordered_set<const HeldJob*> jobs;
  const bool owes_a_start = owed_below_ > 0;
  contested_ = false;
  const auto staying = static_cast<std::size_t>(kRefillTime / pace);
  for (auto index = waiting.size(); index-- > staying;) {
    const HeldJob& job = *waiting[index];
    auto& own = behind[job.from];
    if (job.priority < own) {
      jobs.insert(&job);
    } else if (job.priority < behind_all && owes_a_start) {
      contested_ = true;
    } else if (job.priority < behind_all) {
      jobs.insert(&job);
      owed_below_ = behind_all;
    }
    own = std::max(own, job.priority);
    if (job.displaces_others) behind_all = std::max(behind_all, job.priority);
  }
  if (!contested_) urgent_.clear();
  review_at_ =
      now + (jobs.empty() ? Micros{kPausePerWaiting * waiting.size()}
                          : std::max<Micros>(kLeastPause, kPausePerReturned * jobs.size()));
  return jobs;
}

bool Prefetch::surplus_due(MonoTime now, bool above_mark) {
  surplus_since_ = above_mark ? std::min(surplus_since_, now) : kNever;
  if (!above_mark || now - surplus_since_ < kSurplusLasts) return false;
  surplus_since_ = now;
  return true;
}

}  // namespace headrace::job
