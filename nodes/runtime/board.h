// Board: what the loop lets the other threads read: the members, whether the node is ready, whether
// it is closed. Any thread.
#pragma once

#include <array>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <vector>

#include "core/base/metric_list.h"
#include "core/call/queue_metrics.h"
#include "headrace/error.h"
#include "headrace/node.h"
#include "headrace/time.h"

namespace headrace::call {
struct ProgressReport;
}

namespace headrace::runtime {

class RelayHeartbeat;

class Board final {
 public:
  void set_members(std::vector<Member> members);
  std::vector<Member> members() const;

  void set_ready();
  // kTimeout, kClosed, or the error of check_credential().
  Result<void> wait_ready(MonoTime deadline);

  // `cause` names a node of another protocol version, and counts until `until`.
  void set_refused_node(std::string cause, MonoTime until);
  // Adds that cause to kTimeout and kNotFound, because the caller may miss the refused node.
  template <typename T>
  Result<T> with_refused_node(Result<T> result) const {
    if (!result) add_refused_node(result.error());
    return result;
  }

  // Adds to counters that the node keeps for code on other threads, such as a database relay.
  void count(const MetricList& increments);
  void metrics(MetricList& out) const;
  void watch(std::weak_ptr<RelayHeartbeat> heartbeat);
  void held_up(Nanos duration);
  void count_sync(Micros duration);
  void report_progress(call::ProgressReport& report) const;

  // The node has stopped, because its credential has been revoked. Returns false for a repeat.
  bool set_revoked(const Error& error);
  Result<void> check_credential() const;  // Returns that error.

  void set_closed();
  bool closed() const;
  // Sleeps that long, or until the node closes.
  void pause(Millis time);

 private:
  void add_refused_node(Error& error) const;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<const std::vector<Member>> members_ =
      std::make_shared<const std::vector<Member>>();  // all guarded by mutex_
  call::DurationHistogram syncs_;
  std::array<Micros, 3> last_syncs_{};
  MetricList counted_;
  std::vector<std::weak_ptr<RelayHeartbeat>> heartbeats_;
  Result<void> credential_;
  std::string refused_node_;
  MonoTime refused_until_{};
  bool ready_ = false;
  bool closed_ = false;
};

}  // namespace headrace::runtime
