// CallRouter: takes every call that reaches a node, and sees to it that the call gets one answer.
//
// A call comes from the node's own program, from a client or from another node. The router drops
// repeats, authorizes the call and tracks its deadline. Then dispatch() hands the call to the node,
// hands it to the node's store, or forwards it to another node.
//
// Owned by the Peer and called by its thread. Nothing blocks.
#pragma once

#include <functional>
#include <set>

#include "core/base/metric_list.h"
#include "core/context/new_durables.h"
#include "core/context/node_context.h"
#include "core/router/call_actions.h"
#include "core/router/change_log.h"
#include "core/router/client_subscriptions.h"
#include "core/router/large_payloads.h"
#include "core/router/owner_choice.h"
#include "core/router/pending_calls.h"
#include "core/router/ports.h"

namespace headrace {

struct NodeAdvert;

class CallRouter final {
 public:
  // Both arguments must outlive the router.
  CallRouter(NodeContext& node, NodePort& server);
  // Once, first. `store` is null if the node has none.
  void open(StorePort* store, UsedSet::Start start);

  // --- Calls that arrive.
  // A call of the node's own program.
  void ask(CallNumber number, call::Any call, MonoTime deadline);
  // A call that the node makes for its own sake. `then` is not called if the call fails.
  void ask_own(call::Any call, std::function<void(const Answer&)> then);
  // Asks a member what it supports. `then` is not called if the member does not answer.
  void greet(const NodeId& member, std::function<void(const Greeting&)> then);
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
  void metrics(MetricList& out) const;

  // --- The node's owner. Implemented in owner_routing.cc.
  // Call when the hosted set or the retired stores have changed.
  void review_owner();
  bool forwards_adds() const { return owner_choice_.is_elsewhere(); }
  // The node that this node's store has been told to use, or zero.
  NodeId wanted_owner() const { return owner_choice_.wanted(); }
  // The node that stores the jobs which are added here from now on. Zero if that is not known yet.
  NodeId owner_of_new_jobs() const;
  NodeId choose_owner();  // The same, but it chooses an owner first if it can.
  // Fills in the fields about the owner. `set` is that of call::Hello.
  void describe_owner(const NodeId& set, Greeting& greeting);
  UsedSet& used_set() { return owner_choice_.used_set(); }

  PendingCalls& pending_calls() { return pending_calls_; }
  const PendingCalls& pending_calls() const { return pending_calls_; }
  LargePayloads& payloads() { return payloads_; }
  ClientSubscriptions& subscriptions() { return subscriptions_; }

  // --- What membership finds out.
  void on_reachable(const NodeId& node) { newly_reachable_.insert(node); }
  void on_forgotten(const NodeId& node) {
    owner_choice_.forget(node);
    takes_joined_.erase(node);
  }
  void on_advert(const NodeId& node, const NodeAdvert& advert);  // also the own store's
  // A message from `sender` was addressed to this very life, so `sender` knows this node.
  void note_known_by(const NodeId& sender, Incarnation life);

  void tick();
  // Once a turn, after membership. `members_changed` includes that the node has become ready.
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
  void reply(const Caller& caller, const Result<Bytes>& body, const After& after = {});
  void overdue(Ticket ticket);
  std::string wait_cause(const PendingCalls::Entry& call) const;
  std::string no_answer(const PendingCalls::Entry& call) const;
  void tell_wait_cause(const PendingCalls::Entry& call);
  void on_wait_cause(const NodeId& from, wire::Reader& in);

  // split_adds.cc
  using TakeSingle = std::function<void(Ticket part, call::Any& single)>;
  void split(Ticket ticket, call::AddJobs add, const TakeSingle& take);
  bool split_if_refused(Ticket ticket, call::Any& call);
  bool split_if_partly_stored(Ticket ticket, call::AddJobs& add);
  void split_for_released_owner(Ticket ticket);
  void collect(Ticket ticket, Ticket part, const Result<Answer>& answer);

  // call_dispatch.cc
  template <typename Call>
  Result<void> prepare(PendingCalls::Entry& open, Call& call);
  template <typename Call>
  void pass_on(Ticket ticket, Call& call, const NodeId& to);
  void refuse_if_unsupported(Ticket ticket, const NodeId& to, const call::Need& need);
  Error has_no_store() const;

  // call_forwarding.cc
  void forward(Ticket ticket, call::Any question, const NodeId& to = {});
  NodeId any_owner(const call::Any& call);
  Error why_not_asked(const PendingCalls::Entry& call) const;
  void send_adds();
  void resume_calls();
  void ask_owner(Ticket ticket);
  bool is_held_back(const PendingCalls::Entry& call) const;
  void send_call(Ticket ticket);
  void is_away(Ticket ticket);
  void ask_again(Ticket ticket);
  void part_arrived(Ticket ticket, BytesView body);
  void on_reply(wire::Reader& in, const Bytes& source);

  // owner_routing.cc
  enum class Route : std::uint8_t { kOwnStore, kOwner, kOwnerIfAlive };
  Route route_of(const Caller& caller, const call::Any& call) const;
  static bool is_schedule_by_hand(const call::Any& call);
  bool has_stored_all(const std::vector<NewJob>& jobs) const;
  bool looks_in_set_first(const JobId& job) const;
  bool goes_to_owner(const Caller& caller, const call::Any& call) const;
  bool owner_is_alive() const;
  bool awaits_hand_over() const;
  void change_owner();
  void serve_forwarded_calls_here();
  void serve_here(Ticket ticket);
  bool waits_for_set(const PendingCalls::Entry& call) const;
  bool is_undissolved_set(const NodeId& node) const;
  std::string owner_trouble(const PendingCalls::Entry& call) const;

  // job_lookup.cc
  static const JobId& job_of(const call::Any& question);
  static bool has_made(const NodeId& owner, const JobId& job);
  void seek(Ticket ticket, call::Any question);
  void take_hint(PendingCalls::Entry& call, BytesView body);
  void note_that_jobs_travel();
  std::vector<OwnerInfo> owners_to_search(const PendingCalls::Entry& call) const;
  void seek_on(Ticket ticket, const Error& not_found);

  static constexpr Millis kAskAgain{1000};

  NodeContext& node_;
  Turn& turn_ = node_.turn;
  NodePort& server_;
  StorePort* store_ = nullptr;

  PendingCalls pending_calls_;
  ChangeLog changes_{node_};
  LargePayloads payloads_;
  ClientSubscriptions subscriptions_{turn_, payloads_};
  OwnerChoice owner_choice_{node_};
  NewDurables new_durables_;          // for publishes that go to an owner
  std::set<NodeId> newly_reachable_;  // in this turn: calls to them are sent again
  std::set<NodeId> takes_joined_;     // The nodes whose adverts show that they know joined adds.
  bool had_view_ = false;
  bool awaited_hand_over_ = false;   // at the end of the last turn
  std::uint64_t calls_refused_ = 0;  // by authorize() and authorize_job()
};

}  // namespace headrace
