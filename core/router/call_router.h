// CallRouter: takes every call that reaches a node, and ensures that the call gets one answer.
//
// A call comes from the node's own program, from a client or from another node. The router drops
// repeats, authorizes the call and tracks its deadline. Then dispatch() hands the call to the node,
// hands it to the node's store, or forwards it to another node. OwnerRouting decides what goes to
// the node's owner.
//
// Owned by the Peer and called by its thread. Nothing blocks.
#pragma once

#include <functional>
#include <set>

#include "core/base/deadline.h"
#include "core/base/metric_list.h"
#include "core/context/node_context.h"
#include "core/router/authorize.h"
#include "core/router/call_actions.h"
#include "core/router/change_log.h"
#include "core/router/client_subscriptions.h"
#include "core/router/large_payloads.h"
#include "core/router/node_identities.h"
#include "core/router/owner_routing.h"
#include "core/router/pending_calls.h"
#include "core/router/ports.h"

namespace headrace {

class CallRouter final {
 public:
  // Both arguments must outlive the router.
  CallRouter(NodeContext& node, NodePort& server);
  // Call this first, and once. `store` is null if the node has none.
  void open(StorePort* store, UsedSet::Start start);

  // --- Calls that arrive.
  // A call of the node's own program.
  void ask(CallNumber number, call::Any call, Deadline deadline);
  void forget(CallNumber number);  // Ends such a call without an answer.
  void on_client_gone(const Bytes& client);
  // A call that the node makes for itself. Either `then` or `failed` is called, in a later turn.
  void ask_own(call::Any call, std::function<void(const Answer&)> then,
               std::function<void(const Error&)> failed = {});
  // These two take a call, an answer or a piece of a payload. They return false if `kind` is none
  // of those, and fail `in` if the message is malformed.
  bool receive_from_node(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);
  bool receive_from_client(BytesView client, const IdentityPtr& identity, wire::Kind kind,
                           wire::Reader& in);

  // --- For the Peer and the services.
  // Decides where an authorized call is served. Implemented in call_dispatch.cc.
  void dispatch(Ticket ticket, call::Any& call);
  // Sends the answer once `after` is reached. Does nothing if the call has been answered.
  void close_call(Ticket ticket, Result<Answer> answer, const After& after = {});
  // Logs the warning in a ScheduleAnswer, if the caller is the node's own program.
  void pass_on_warning(Ticket ticket, BytesView answer);
  // This node's store lacks the job that `question` asks for, so the other owners are asked.
  void seek_elsewhere(Ticket ticket, call::Any question, const Error& not_found);
  // The job that the call waits for has moved to `owner`.
  void follow_job(Ticket ticket, const JobId& job, const NodeId& owner);
  std::vector<OwnerInfo> owners() const;
  ClusterFacts cluster_facts() const;  // Valid during this turn.
  void metrics(MetricList& out) const;

  // --- The node's owner.
  // Call when the hosted set or the retired stores have changed.
  void review_owner();
  bool forwards_adds() const { return routing_.choice().is_elsewhere(); }
  UsedSet& used_set() { return routing_.choice().used_set(); }
  OwnerRouting& routing() { return routing_; }
  const OwnerRouting& routing() const { return routing_; }

  PendingCalls& pending_calls() { return pending_calls_; }
  const PendingCalls& pending_calls() const { return pending_calls_; }
  NodeIdentities& node_identities() { return node_identities_; }
  LargePayloads& payloads() { return payloads_; }
  ClientSubscriptions& subscriptions() { return subscriptions_; }

  // --- What membership finds out.
  void on_reachable(const NodeId& node) { newly_reachable_.insert(node); }
  void on_forgotten(const NodeId& node) {
    routing_.choice().forget(node);
    node_identities_.forget(node);
    payloads_.forget(Bytes(node.raw()));
  }
  void on_advert(const NodeId& node, const NodeAdvert& advert);  // Also for this node's own store.
  // A message from `sender` was addressed to this incarnation, so `sender` knows this node.
  void note_known_by(const NodeId& sender, Incarnation life);

  void tick();
  // Call this once in each turn, after membership. `members_changed` is also true when the node has
  // just become ready.
  void end_turn(bool members_changed);
  MonoTime next_timer() const;
  // The store has failed. Ends all calls, and appends the answers for the node's own program.
  void abandon(const Error& why, std::vector<AnswerCall>& answers);

  void invariants() const;

 private:
  // call_router.cc
  bool on_call(Caller caller, wire::Kind kind, wire::Reader& in, const Bytes& source);
  bool on_call_on_behalf(Caller caller, wire::Reader& in, const Bytes& source);
  void begin(Caller caller, call::Any call, MonoTime deadline);
  Result<void> may_call(const Caller& caller, const call::Any& call) const;
  void admit(Ticket ticket, call::Any& call);
  bool has_room_for_adds() const;
  void answer_call(Ticket ticket, Result<Answer> answer, const After& after);
  void reply(const Caller& caller, const Result<Bytes>& body, const After& after = {});
  void overdue(Ticket ticket);
  std::string wait_cause(const PendingCalls::Entry& call) const;
  std::string no_answer(const PendingCalls::Entry& call) const;
  void tell_wait_cause(const PendingCalls::Entry& call);
  void tell_wait_cause(const Caller& caller, BytesView cause, bool advances);
  void on_wait_cause(const NodeId& from, wire::Reader& in);

  // split_adds.cc
  using TakeSingle = std::function<void(Ticket part, call::Any& single)>;
  void split(Ticket ticket, call::AddJobs add, const TakeSingle& take);
  bool split_if_refused(Ticket ticket, call::Any& call);
  bool split_if_partly_stored(Ticket ticket, call::AddJobs& add);
  void collect(Ticket ticket, Ticket part, const Result<Answer>& answer);

  // call_dispatch.cc
  template <typename Call>
  Result<void> prepare(PendingCalls::Entry& open, Call& call);
  template <typename Call>
  void pass_on(Ticket ticket, Call& call, const NodeId& to);
  Error has_no_store() const;
  void serve_at_store(Ticket ticket, call::Any& call);

  // call_forwarding.cc
  void forward(Ticket ticket, call::Any question, const NodeId& to = {});
  void send_adds();
  void resume_calls();
  void ask_owner(Ticket ticket);
  void send_call(Ticket ticket);
  void cancel(Ticket ticket);
  void cancel_forwarded(Ticket ticket);
  void is_away(Ticket ticket);
  void ask_again(Ticket ticket);
  void repeat_adds();
  bool may_repeat(const PendingCalls::Entry& call);
  bool makes_progress(const PendingCalls::Entry& call) const;
  void part_arrived(Ticket ticket, BytesView body);
  void on_reply(wire::Reader& in, const Bytes& source);

  // leaf_relay.cc
  bool relays_for(const PendingCalls::Entry& call, const NodeId& to) const;
  bool needs_relay(const PendingCalls::Entry& call) const;
  std::optional<NodeId> choose_relay(Ticket ticket);

  // owner_change.cc
  void change_owner();
  void serve_forwarded_calls_here();
  void serve_here(Ticket ticket);

  // job_lookup.cc
  void seek(Ticket ticket, call::Any question);
  void take_hint(PendingCalls::Entry& call, BytesView body);
  void note_that_jobs_travel();
  std::vector<OwnerInfo> owners_to_search(const PendingCalls::Entry& call) const;
  void seek_on(Ticket ticket, const Error& not_found);
  bool weigh_claim(Ticket ticket, const JobInfo& job, const After& after);
  void seek_claims(Ticket ticket, const JobInfo& job, const After& after);

  static constexpr Millis kAskNextRelay{250};

  NodeContext& node_;
  Turn& turn_ = node_.turn;
  NodePort& server_;
  StorePort* store_ = nullptr;

  PendingCalls pending_calls_;
  ChangeLog changes_{node_};
  NodeIdentities node_identities_;
  LargePayloads payloads_;
  ClientSubscriptions subscriptions_{turn_, payloads_};
  OwnerRouting routing_{node_};
  std::set<NodeId> newly_reachable_;  // The calls to these nodes are sent again in this turn.
  Receipts::Stamp abandoned_add_{};   // The newest copy of an add that has timed out.
  std::uint64_t caller_id_ = 0;       // See call::AddLabel::caller.
  bool had_view_ = false;
  std::uint64_t calls_refused_ = 0;  // By authorize() and authorize_job().
};

}  // namespace headrace
