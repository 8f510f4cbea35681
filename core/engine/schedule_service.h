// ScheduleService: the calls about schedules, and what the rest of the node does for the Scheduler.
#pragma once

#include <unordered_set>

#include "core/engine/store_parts.h"

namespace headrace {

class ScheduleService final : public Service {
 public:
  using Service::Service;

  // Call after all other services have opened. Fails with kStore.
  Result<void> open(const Snapshot& store);

  void serve(Ticket ticket, call::ChangeSchedule& call);
  void serve(Ticket ticket, call::ViewSchedules& call);

  // See StorePort.
  bool is_schedule_id(const JobId& id) const;

  // Call when a member joins, returns, leaves or retires.
  void follow_member(const NodeId& member, bool restarted = false);
  // Once a turn, after the durable events and before jobs are dispatched.
  void end_turn();
  MonoTime next_timer(const Now& now) const;

 private:
  schedule::Port make_port();
  void follow_name(const std::string& record);
  bool has_consumer(const std::string& topic) const;
  void stop_anywhere(const JobId& job);
  bool knows_declarations() const;
  void change_schedule(Ticket ticket, call::ChangeSchedule& call);
  Result<void> limit_to_topics(const CallerIdentity& worker, call::ChangeSchedule& call) const;
  Result<ScheduleAnswer> view_within_topics(const Caller& worker, call::ViewSchedules call) const;

  MonoTime prune_at_{};
  std::unordered_set<std::uint64_t> name_hashes_;  // Of all schedules in the shared records.
};

}  // namespace headrace
