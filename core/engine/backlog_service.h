// BacklogService: the shared record in which each owner states its name and its unfinished jobs,
// so that the others can describe the owner while it is away.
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

 private:
  MonoTime look_at_{};
  std::optional<std::pair<std::uint64_t, std::uint64_t>> seen_;  // unfinished and dispatched then
  std::optional<WallTime> since_;
};

}  // namespace headrace
