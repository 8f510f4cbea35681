// GenerationService: detects that a restored copy has replaced this store. It connects the store's
// generation (store_generation.h) to the shared records, to membership and to the calls.
#pragma once

#include "core/engine/store_parts.h"

namespace headrace {

class GenerationService final : public Service {
 public:
  using Service::Service;

  // Call after the shared records have opened. Fails with kStore.
  Result<void> open(const Snapshot& store);

  // Takes an add that must wait while the store asks for its generation or its queues, and returns true.
  bool hold_early_add(Ticket ticket, call::Any& call);
  // Call once a turn, after the shared records and before anything is dispatched, fired or
  // acknowledged. `can_send` means that the node's first commit is synced, so messages leave.
  void end_turn(bool can_send);
  MonoTime next_timer() const;

  Error superseded() const;

 private:
  void follow_generation_record(const std::string& name);
  void record_generation();
  bool adds_wait() const;
  MonoTime end_of_wait() const;
  bool names_unknown_queue(const call::Any& call) const;
  bool may_lack_queues() const;
  void stand_down();

  std::optional<std::uint64_t> stated_generation_;
  MonoTime adds_wait_until_ = kNever;
  MonoTime callers_wait_until_ = kNever;  // Half of the timeout of the most urgent waiting add.
  bool awaits_live_store_ = false;        // Changes only after new records have taken effect.
  bool awaits_queues_ = false;
};

}  // namespace headrace
