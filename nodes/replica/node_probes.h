// NodeProbes: carries the probes that the set's node receives to its host's Replica, which thereby
// learns whether the other hosts reach that node. The node's loop adds, and the host's loop takes.
#pragma once

#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "core/context/replica_port.h"
#include "core/replica/replica.h"

namespace headrace::hosting {

class NodeProbes final : public ReplicaPort {
 public:
  void receive(const NodeId& from, wire::Reader& in) override {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() < kMostWaiting) waiting_.emplace_back(from, in.rest());
  }
  call::ReplicaView view() const override { return {}; }
  Result<void> change(const call::ChangeReplicas& /*call*/) override {
    return fail(Code::kNoStore, "a replica set cannot host a replica set");
  }
  void on_retired(const NodeId& /*set*/) override {}
  bool ends_if_stalled() const override { return has_several_voters_; }

  void pass_to(const Now& now, replica::Replica& replica) {
    has_several_voters_ = replica.config() != nullptr && replica.config()->voters() > 1;
    const std::lock_guard lock(mutex_);
    for (const auto& [from, message] : std::exchange(waiting_, {})) {
      wire::Reader in(message);
      replica.receive(now, from, in);
    }
  }

 private:
  static constexpr std::size_t kMostWaiting = 64;

  std::atomic<bool> has_several_voters_{false};
  std::mutex mutex_;
  std::vector<std::pair<NodeId, Bytes>> waiting_;
};

}  // namespace headrace::hosting
