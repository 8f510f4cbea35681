// RelayHeartbeat: lets a database relay show from its own thread that it makes progress.
//
// The node reports the time since the last beat, so a relay that hangs need not do anything to be
// noticed. Any thread.
#pragma once

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "core/base/log.h"
#include "core/call/progress_report.h"
#include "nodes/threads/clock.h"

namespace headrace {
class Node;
}

namespace headrace::runtime {

class RelayHeartbeat final {
 public:
  explicit RelayHeartbeat(std::string table) : table_(std::move(table)) {}

  void beat() {
    const std::lock_guard lock(mutex_);
    last_beat_ = mono_now();
    cause_.clear();
  }
  // Discounts a pause of the whole process, which says nothing about the relay.
  void held_up(Nanos duration) {
    const std::lock_guard lock(mutex_);
    last_beat_ = std::min<MonoTime>(last_beat_ + duration, mono_now());
  }
  // Says why there is no beat.
  void explain(std::string cause) {
    const std::lock_guard lock(mutex_);
    cause_ = std::move(cause);
  }
  // One destination has waited since then, whatever the others do. MonoTime::max() means none.
  void delay(MonoTime since, std::string cause) {
    const std::lock_guard lock(mutex_);
    delayed_since_ = since;
    delay_cause_ = std::move(cause);
  }
  void describe(call::RelayedTable facts) {
    const std::lock_guard lock(mutex_);
    facts_ = std::move(facts);
  }
  void report_progress(call::ProgressReport& report) const {
    const std::lock_guard lock(mutex_);
    report.tables.push_back(facts_);
    const auto since = std::min(last_beat_, delayed_since_);
    report.waits.push_back({.cause = call::WaitingWork::Cause::kUnrelayed,
                            .subject = table_,
                            .age = std::chrono::floor<Micros>(mono_now() - since),
                            .detail = cause_.empty() ? delay_cause_ : cause_});
  }

 private:
  const std::string table_;
  mutable std::mutex mutex_;
  MonoTime last_beat_ = mono_now();  // The members from here on are guarded by mutex_.
  MonoTime delayed_since_ = MonoTime::max();
  std::string cause_, delay_cause_;
  call::RelayedTable facts_;
};

// The node reports on `heartbeat` for as long as the heartbeat exists.
void watch(const Node& node, const std::shared_ptr<RelayHeartbeat>& heartbeat);
// The first topic of the node's credential. Empty unless the node has the role worker.
std::string worker_topic(const Node& node);

}  // namespace headrace::runtime
