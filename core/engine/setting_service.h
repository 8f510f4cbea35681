// SettingService: the shared records of a store, and the calls that read and change them.
#pragma once

#include "core/engine/store_parts.h"

namespace headrace {

class SettingService final : public Service {
 public:
  using Service::Service;

  // Call before any other service opens. Fails with kStore.
  Result<void> open(const Snapshot& store);

  void serve(Ticket ticket, call::ReadSettings& call);
  void make_change(Ticket ticket, const call::ChangeSetting& call);

  // Call when a member joins, returns or leaves.
  void follow_member(const NodeId& member);
  // Call first in each turn. `can_send` means that the first commit is synced, so messages leave.
  void review(bool can_send);
};

}  // namespace headrace
