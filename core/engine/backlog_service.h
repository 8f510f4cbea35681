// BacklogService: the shared record in which each owner states its name, its unfinished jobs and
// its last backup, so that other nodes can describe the owner while it is offline.
#pragma once

#include "core/engine/store_parts.h"

namespace headrace {

class BacklogService final : public Service {
 public:
  using Service::Service;

  // Once a turn.
  void end_turn();
  // Brings this owner's record up to date.
  void tell_backlog();
  // See StorePort.
  void describe_owners(std::map<NodeId, OwnerInfo>& all) const;
  // The name in the record of `node`. Empty if there is none.
  static std::string last_name_of(const SharedSettings& settings, const NodeId& node);
  // Fills in the failing and the hanging topics from the record of `node`, which is this store.
  static void read_troubled_topics(const NodeId& node, StoreParts& parts);

 private:
  // The record can be outdated only if one of these values has changed.
  struct State {
    std::vector<std::pair<std::string, std::uint64_t>> queues;  // The longest first.
    std::uint64_t unfinished = 0, dispatched = 0, next_job = 0;
    std::optional<WallTime> last_backup;
    std::map<std::string, WallTime> failing_topics;
    job::HangLimits hanging_topics;

    bool operator==(const State&) const = default;
  };
  State state();

  MonoTime look_at_{};
  std::optional<State> seen_;
  std::optional<WallTime> since_;
};

}  // namespace headrace
