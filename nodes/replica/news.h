// News: turns the views of a host into $sys events and log messages. Only the host's loop calls it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "nodes/replica/shared.h"

namespace headrace::hosting {

class News final {
 public:
  explicit News(Shared& shared) : shared_(shared) {}

  std::vector<SystemEvent> look(MonoTime now, const call::ReplicaView& view);

 private:
  using Names = std::vector<std::string>;

  Names missing_in(const call::ReplicaView& view) const;
  void follow_quorum(MonoTime now, const call::ReplicaView& view, const Names& missing);
  bool has_degraded(MonoTime now, const call::ReplicaView& view, const Names& missing);

  Shared& shared_;
  NodeId set_;  // The set that the following members describe.
  NodeId primary_;
  std::uint64_t term_ = 0;
  MonoTime no_primary_since_ = kNever;
  bool told_no_quorum_ = false;   // The lack of a quorum has been logged.
  Names missing_, told_missing_;  // The current names, and the names that were reported last.
  MonoTime missing_since_{};
};

}  // namespace headrace::hosting
