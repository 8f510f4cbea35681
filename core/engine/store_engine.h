// StoreEngine: everything that exists once for each store. These are the shared records, the job
// owner, the relay of durable events, JobTransfer and the scheduler (store_parts.h).
//
// The engine opens these machines, hands each call to the service for its subject, and fixes the
// order in which the machines end a turn.
//
// Owned by the Peer of a node with a store, and called by its thread. Only open() blocks.
#pragma once

#include "core/base/metric_list.h"
#include "core/context/node_advert.h"
#include "core/context/remembered_peers.h"
#include "core/engine/backlog_service.h"
#include "core/engine/durable_service.h"
#include "core/engine/generation_service.h"
#include "core/engine/history/history_service.h"
#include "core/engine/job_service.h"
#include "core/engine/queue_service.h"
#include "core/engine/replaced_stores.h"
#include "core/engine/schedule_service.h"
#include "core/engine/setting_service.h"
#include "core/engine/transfer_service.h"
#include "core/engine/workflow/whole_workflow_service.h"

namespace headrace {

// What a change of a member's state means for the other parts of a node.
enum class Liveness : std::uint8_t { kSame, kUp, kDown, kForgotten };

class StoreEngine final : public StorePort {
 public:
  // The arguments must outlive the engine.
  StoreEngine(NodeContext& node, CallRouter& router, job::JobIntake& intake);
  // Call once, before anything else. After an error, the engine must not be used.
  Result<void> open(const Snapshot& store);

  // --- StorePort.
  Result<void> accepts(const call::Any& call) const override;
  bool hold(Ticket ticket, call::Any& call) override;
  void serve(Ticket ticket, call::Any& call) override;
  void look_at(Ticket ticket, const JobId& job) override { jobs_.look_at(ticket, job); }
  bool has_room_for_adds() const override { return !parts_.for_adds.used_up(); }
  bool is_superseded() const override { return parts_.generation.is_superseded(); }
  bool has_unfinished_jobs() const override { return parts_.owner->counts().unfinished > 0; }
  bool has_added_lately(const JobId& job) const override {
    return parts_.owner->queries().has_added_lately(job);
  }
  bool is_schedule_id(const JobId& id) const override { return schedules_.is_schedule_id(id); }
  const job::QueueTable& queues() const override { return parts_.owner->queues(); }
  bool may_forward_adds(const NodeId& owner) const override {
    return parts_.job_transfer->may_forward_adds(owner);
  }
  std::string why_not_handed_over() const override {
    return parts_.job_transfer->why_not_handed_over();
  }
  NodeId successor(const NodeId& node) const override {
    return parts_.job_transfer->where().successor(node);
  }
  bool is_retired(const NodeId& node) const override { return parts_.settings.is_retired(node); }
  std::string why_not_ready() const override { return parts_.settings.why_incomplete(); }
  void describe_owners(std::map<NodeId, OwnerInfo>& owners) const override;

  // --- Messages of other nodes.
  static bool takes(wire::Kind kind);
  // Returns false if the kind is unknown. Fails `in` if the message is malformed.
  bool receive(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);

  // --- Membership changes.
  void on_member(const NodeId& member, Liveness change);
  void on_restarted(const MemberRestarted& restart);
  void on_advert(const NodeId& member, const NodeAdvert& advert);
  // Stores the endpoints that the node contacts at its next start.
  void remember_peers();

  // --- This node.
  void set_room(bool room, std::uint64_t spare_bytes);
  void report_retired_set() { transfer_.report_retired_set(); }
  void held_up(Nanos duration);
  void tick();
  // Call after a turn's inputs. With `can_send`, the first commit is synced, so messages leave.
  void end_turn(bool can_send);
  MonoTime next_timer(const Now& now) const;
  MonoTime next_sample() const { return history_.next_sample(); }

  // --- Closing. The Peer describes these.
  void stop_consuming() { backlog_.tell_backlog(); }
  bool relayed() const;
  bool knows_consumers(const Now& now) const { return transfer_.knows_consumers(now); }
  void leave();

  StoreParts& parts() { return parts_; }
  const std::vector<NodeId>& succeeds() const { return transfer_.succeeds(); }
  void metrics(MetricList& out) const;

  void invariants() const;

 private:
  // Calls `use` with all services that serve calls as its arguments.
  template <typename Use>
  void with_services(const Use& use);
  void make_changes();

  StoreParts parts_;
  NodeContext& node_ = parts_.node;
  Turn& turn_ = node_.turn;
  RememberedPeers peers_;

  SettingService settings_{parts_};
  GenerationService generation_{parts_};
  QueueService queues_{parts_};
  JobService jobs_{parts_};
  BacklogService backlog_{parts_};
  ReplacedStores replaced_stores_{parts_};
  DurableService durables_{parts_};
  TransferService transfer_{parts_};
  WorkflowService workflows_{parts_};
  WholeWorkflowService whole_workflows_{parts_, workflows_};
  ScheduleService schedules_{parts_};
  HistoryService history_{parts_};
};

}  // namespace headrace
