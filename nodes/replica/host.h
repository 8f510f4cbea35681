// Host: lets a node with a data directory host a replica set. It answers the Peer's calls, and runs
// its parts in each turn. Without a set, the Host is idle and has no threads, files or timers.
#pragma once

#include <optional>

#include "nodes/replica/keeper.h"
#include "nodes/replica/memory.h"
#include "nodes/replica/news.h"
#include "nodes/replica/set_node.h"
#include "nodes/replica/shared.h"

namespace headrace::hosting {

class Host final : public runtime::Hosting {
 public:
  explicit Host(runtime::HostParts parts) : shared_(std::move(parts)) {}
  ~Host() override { close(); }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  void receive(const NodeId& from, wire::Reader& in) override { keeper_.receive(from, in); }
  call::ReplicaView view() const override;
  Result<void> change(const call::ChangeReplicas& call) override;
  void on_retired(const NodeId& set) override;

  Output end_turn(MonoTime loop_time) override;
  MonoTime next_timer() const override { return due_; }
  const std::optional<HostedSet>& hosted() const override { return memory_.hosted(); }
  void metrics(MetricList& out) const override;
  void resign() override;
  bool has_resigned() const override;
  void close() override;

 private:
  void before_turn(const Now& now, replica::Replica& replica);
  Result<void> create(const call::ChangeReplicas& call, const call::ReplicaView& before);
  Result<void> recover(const call::ChangeReplicas& call, const call::ReplicaView& before);
  Result<void> change_as_primary(const call::ChangeReplicas& call, const call::ReplicaView& before);

  Shared shared_;
  Memory memory_{shared_};
  SetNode node_{shared_};
  Keeper keeper_{shared_, memory_, [this] { node_.end(); }};
  News news_{shared_};
  MonoTime due_ = kNever;  // By the loop's clock. All other times are by boot_time().
  MonoTime look_at_{};
  MonoTime leave_at_ = kNever;
  bool resigning_ = false;
  bool awaits_successor_ = false;
  bool lacks_thread_ = false;
  bool closed_ = false;
};

}  // namespace headrace::hosting
