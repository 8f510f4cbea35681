// UnwantedEvents: notices that durable events match no durable registration again and again.
//
// Each topic has its own streak, so that a healthy topic hides nothing. One more streak covers all
// topics together, because each event may have a topic of its own.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/discard_streak.h"
#include "core/call/progress_report.h"

namespace headrace::outbox {

class UnwantedEvents final {
 public:
  void on_discarded(MonoTime now, std::string_view topic);
  void on_kept(std::string_view topic) {
    if (topics_.empty()) return;
    all_ = {};
    if (const auto at = topics_.find(topic); at != topics_.end()) topics_.erase(at);
  }
  // Appends the longest streaks, and forgets those that have ended.
  void report(MonoTime now, std::vector<call::WaitingWork>& waits);

 private:
  std::map<std::string, DiscardStreak, std::less<>> topics_;
  DiscardStreak all_;
  std::string last_topic_;
};

}  // namespace headrace::outbox
