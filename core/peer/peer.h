// Peer: a whole node as one state machine. It checks frames, follows membership and runs the consumer's side of jobs.
// It hands calls to its CallRouter, and everything that needs a store to its StoreEngine.
//
// Owned by a node (nodes/runtime) or by the simulator; called by one thread. Nothing blocks, reads a clock, or
// touches a socket or a disk: time comes in, actions go out. A turn: any number of inputs, then one end_turn(), whose
// output is carried out. Everything that the inputs of a turn changed is one commit, or several if it is large.
//
// Call tick() when next_timer() has come, after the input that was waiting; held_up() if the thread stood still.
// After a failed write there is no going on: end the Peer and open another on the reopened store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/metric_list.h"
#include "core/context/node_context.h"
#include "core/job/consumer/job_intake.h"
#include "core/peer/commit_gate.h"
#include "core/peer/host_report.h"
#include "core/peer/leaf_service.h"
#include "core/peer/member_details.h"
#include "core/peer/loopback_warning.h"
#include "core/peer/revocation_exchange.h"
#include "core/peer/schedule_declarations.h"
#include "core/peer/version_refusal.h"
#include "core/router/call_router.h"

namespace headrace {

class NodeService;
class StoreEngine;
struct StoreParts;
namespace job {
class JobOwner;
}
namespace call {
struct ProgressReport;
}
namespace progress {
class ProgressWatch;
}

class Peer final : private NodePort {
 public:
  // `events` must outlive this.
  Peer(PeerConfig config, EventPort& events);
  ~Peer() override;

  // Once, first. `store` as it is; null without one. kStore.
  Result<void> open(const Now& now, const Snapshot* store);

  // --- Inputs from the world.
  // A frame that arrived. `client`: the routing id if it came from a client or a leaf, else empty. `hold` keeps the bytes.
  // `identity`: of that client, if it has been verified. `address` finds the sender's address, for a refusal.
  void on_frame(const Now& now, wire::Lane lane, BytesView client, BytesView frame,
                const std::shared_ptr<const void>& hold, const IdentityPtr& identity = {}, const FindAddress& address = {});
  void on_commit(const Now& now, CommitNumber written, CommitNumber synced);
  void on_read(const Now& now, const Continuation& continuation);
  void on_job_ended(const Now& now, job::RunId run, JobEnd end, Nanos took);
  void on_job_notes(const Now& now, job::RunId run, job::Notes newer, std::uint64_t serial);
  void on_job_confirmed(const Now& now, job::RunId run) { intake_.confirm_start(now, run); }
  void on_job_waiting(job::RunId run, bool waiting) { intake_.set_waiting(run, waiting); }
  void on_job_awaits(job::RunId run, const JobId& awaited) { intake_.set_awaited(run, awaited); }
  void on_connecting(const Now& now, const NodeId& node) { node_.membership.link_connecting(now.mono, node); }
  void set_connecting_data_lanes(std::vector<NodeId> nodes) { node_.connecting_data_lanes = std::move(nodes); }
  bool awaits_first_answer() const { return node_.membership.awaits_first_answer(); }
  void set_time_to_connect(Nanos time) { node_.membership.set_time_to_connect(time); }
  void on_refused(const Now& now, const NodeId& node);  // its connection was redialled and refused
  void on_heard_of(const Now& now, const NodeId& node, const std::string& endpoint);  // by its beacon
  void on_moved(const Now& now, const wire::Description& about);  // see Membership::moved()
  void on_client_gone(const Now& now, BytesView client);
  std::vector<Caller> readers() const { return router_.pending_calls().readers(); }
  void on_connection_closed(const Now& now, BytesView client);  // The control connection of a client or a leaf.
  void held_up(const Now& now, Nanos duration);
  // The machine was suspended for this time, which `now.mono` leaves out. It counts only for the leases that this node holds.
  void on_suspend(Nanos duration) { intake_.on_suspend(duration); }
  void set_room(bool room, std::uint64_t spare_bytes = UINT64_MAX);  // See Store::room().
  // The replica set that this node hosts, while that set is active. The node keeps its jobs there.
  void set_hosted(const Now& now, std::optional<HostedSet> set);
  void tick(const Now& now);

  // A call of this node's own program. Answered once by AnswerCall, at `deadline` at the latest; kNever: the answer
  // takes as long as the store does. Adds get an id here unless they bring one.
  void ask(const Now& now, CallNumber number, call::Any call, Deadline deadline);
  void forget_call(CallNumber number);

  job::ConsumerNumber add_consumer(const Now& now, job::ConsumerConfig config);
  void stop_consumer(const Now& now, job::ConsumerNumber consumer);
  // What this node's event plane holds registered, as an advert's part.
  void set_registrations(const Now& now, Bytes registrations);

  // Durable registrations of this node, which has a store: whether one has its callback, and what came of HandleRows.
  void attend(const std::string& name, bool there);
  void on_rows_handled(const std::string& name, std::uint64_t count, std::optional<std::string> error,
                       bool give_up = false);
  // A plain event for one of them, as an EventRow. Answered by AnswerCall when it is written.
  void hear_plain(const Now& now, CallNumber number, const std::string& name, BytesView row);

  void client_event(std::uint64_t subscription, const wire::ClientEventMessage& event);
  void client_lost(std::uint64_t subscription, std::uint64_t events) { router_.subscriptions().count_lost(subscription, events); }
  void client_page_ended(std::uint64_t subscription) { router_.subscriptions().end_page(subscription); }
  void warn_client(std::uint64_t subscription, std::string_view text) { router_.subscriptions().warn(subscription, text); }
  // What became of a ClientPublish or a ServeCall. `rows` go to the store with this turn; the client hears of it once
  // they are on disk.
  void served(Ticket ticket, const Result<Bytes>& body, const WriteBatch& rows = {});
  // Of the event plane, to a node on the control lane.
  void send_event_control(const NodeId& to, Bytes message);

  // Hands back what has not started and takes no more. Then, when idle() or in need: leave(), which hands back what
  // still runs.
  void stop_consuming(const Now& now);
  // Of a consumer that is stopped, or after WithdrawJobs: runs that were handed over and will never begin.
  void not_started(const Now& now, const std::vector<job::RunId>& runs);
  bool idle() const;
  bool relayed(const Now& now) const;  // durable events and jobs are at all destinations that take them
  bool inboxes_empty(const Now& now) const;  // ... and handled here, as far as can be
  bool told() const { return intake_.owners().pending() == 0; }  // owners know how the jobs that it ran have ended
  bool knows_consumers(const Now& now) const;  // well enough for leave() to warn of the jobs that stay here
  void leave(const Now& now);

  // --- Once after the inputs of a turn.
  TurnOutput end_turn(const Now& now);
  MonoTime next_timer(const Now& now) const;
  // The ActivityLog, the stored history or the ProgressWatch needs a turn at this time. It is no timer, because the
  // protocol does not depend on it.
  MonoTime next_sample() const;

  // --- What it knows.
  bool ready() const { return node_.membership.ready() || is_superseded(); }
  bool has_view() const { return node_.membership.has_view(); }
  std::size_t live_members() const { return node_.membership.live(); }  // this one included
  const Installation& installation() const { return node_.installation; }
  std::size_t live_leaves() const { return node_.membership.leaves().live(); }
  std::vector<Member> members(const Now& now) const;  // This node, the other members, and then the leaves.
  void metrics(MetricList& out) const;  // of the whole node
  call::ProgressReport progress() const;
  const PeerConfig& config() const { return node_.config; }
  const job::JobIntake& intake() const { return intake_; }
  // Both are null without a store.
  const StoreParts* store() const;
  const job::JobOwner* owner() const;
  std::uint64_t bad_frames() const { return bad_frames_; }
  std::uint64_t unknown_kinds() const { return unknown_kinds_; }
  std::uint64_t strange_mail() const { return strange_mail_; }

  // The store has failed: what becomes of the calls that wait. Adds that were taken are unknown, others were not done.
  std::vector<AnswerCall> abandon(const Error& why);

  // After end_turn(), for the simulator and tests: see core/base/invariant.h.
  void invariants() const;

 private:
  Turn& at(const Now& now) { return turn_.at(now); }
  bool is_superseded() const;
  void resume();
  void follow_listening();
  void store_used_set();

  // peer_members.cc
  Now by_clock_of(const NodeId& node, const Now& now) const;
  void follow_membership();
  void follow(SendMember& send);
  void follow(const MemberChanged& change);
  void follow(const MemberRestarted& restart);
  void follow(const AdvertChanged& change);
  void reach(const NodeId& node, bool moved = false);
  void tell_of_replaced_stores(const NodeId& changed);
  void publish_advert();

  // peer_mail.cc
  void on_leaf_frame(wire::Lane lane, BytesView route, wire::FrameReader& reader, const IdentityPtr& identity);
  void on_store_frame(wire::FrameReader& reader);
  void on_node_mail(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);
  bool on_job_mail(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);

  // peer_calls.cc: the calls of Server::kNode.
  void serve(Ticket ticket, call::Any& call) override;

  NodeContext node_;
  Turn& turn_ = node_.turn;
  job::JobIntake intake_;
  CallRouter router_{node_, *this};
  std::unique_ptr<StoreEngine> engine_;  // with a store
  std::unique_ptr<progress::ProgressWatch> progress_;
  ScheduleDeclarations declarations_{node_, router_};
  RevocationExchange revocations_{node_};
  MemberSecurity member_security_{node_};
  MemberDetails member_details_{node_, member_security_};
  LeafService leaf_service_{node_};
  HostReport host_report_{node_};
  CommitGate gate_;
  std::unique_ptr<NodeService> service_;

  AfterQueue<Continuation> later_;
  bool resumes_ = false;  // some of these need not wait
  Bytes registrations_;
  LoopbackWarning loopback_warning_;
  std::optional<HostedSet> stored_set_;  // The router's UsedSet, as the store has it.
  bool was_ready_ = false;

  std::uint64_t bad_frames_ = 0;
  std::uint64_t unknown_kinds_ = 0;
  std::uint64_t strange_mail_ = 0;        // for another node or life, or of no member
};

}  // namespace headrace
