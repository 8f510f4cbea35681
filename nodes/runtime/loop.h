// Loop: hr-loop, the one thread that owns all protocol state of a node: sockets, links, the Peer.
//
// Owned by the Runtime. A turn: wait; frames, what other threads posted, timers go into the Peer;
// what comes out is carried out. The thread blocks in Transport::poll only, but for one thing:
// after a failed write the store is opened anew on it, since there is nothing that it could do
// meanwhile.
//
// Threads: open() and start() by whoever opens the node; call(), post(), job_ended(), wait_until() and
// send_events() by any thread, from then on until join(); everything else runs on hr-loop.
//
// While hr-loop waits, it leaves its turn to a thread that has published an event. That sends it
// itself, which saves it the way over another thread. For the same reason hr-loop runs the callback
// of a single event itself, if it is likely to be quick; it is two threads for that (Lead).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <variant>
#include <vector>

#include "core/call/joined_adds.h"
#include "core/peer/peer.h"
#include "nodes/events/event_plane.h"
#include "nodes/runtime/board.h"
#include "nodes/runtime/calls.h"
#include "nodes/runtime/client_identities.h"
#include "nodes/runtime/discovery.h"
#include "nodes/runtime/event_bridge.h"
#include "nodes/runtime/hosting.h"
#include "nodes/runtime/job_runner.h"
#include "nodes/runtime/links.h"
#include "nodes/runtime/member_publisher.h"
#include "nodes/runtime/network_watch.h"
#include "nodes/runtime/revocation_keeper.h"
#include "nodes/runtime/setup.h"
#include "nodes/storage/storage.h"
#include "nodes/threads/inbox.h"
#include "nodes/threads/lead.h"
#include "transport/transport.h"

namespace headrace::runtime {

struct LoopParts {
  const Setup& setup;
  transport::Transport& transport;
  EventPlane& plane;
  DoneQueue& done;
  Board& board;
  Log note;
  // Run the callbacks of a registration: on a worker, or on this thread.
  std::function<void(RegistrationId)> schedule;
  std::function<void(RegistrationId)> run_here;
  DurableCallbacks& durables;
  Workers& callbacks;
  std::function<void()> on_revoked;  // The node has stopped, and the Board has the error.
};

// For each life of a node that keeps anything. As LevelDbStore::open.
Result<std::unique_ptr<Storage>> open_storage(const Setup& setup);
std::uint64_t new_seed();
DiscoveryOptions discovery_options(const LoopParts& parts);

class Loop final : private transport::TransportEvents {
 public:
  using Task = std::function<void(Loop&)>;

  explicit Loop(LoopParts parts);
  ~Loop() override;

  // The first life of the Peer, on `storage` if the node keeps anything. kStore.
  Result<void> open(std::unique_ptr<Storage> storage, Incarnation incarnation);
  std::uint64_t unfinished_jobs() const;  // For a node with a store, between open() and start().
  Result<void> start();
  bool started() const { return threads_[0].joinable(); }

  // Begins a call at the Peer. False if the loop has ended: `waiter` is not called then.
  bool call(Waiter waiter, BeginCall begin);
  // Of a job for this node's store that has no id and no extras, and so fails only where any other would: those that come
  // in a row are one call.
  bool add(Waiter waiter, NewJob job);
  bool post(Task task);
  // Of a worker. Not `urgent`: it need not be woken for it.
  void job_ended(JobEnded ended, bool urgent) { inbox_.push(std::move(ended), urgent); }
  // Until `condition`, which runs on hr-loop, holds. False if `deadline` came first, or the loop
  // has ended.
  bool wait_until(std::function<bool(Loop&)> condition, MonoTime deadline);
  // The event plane has work, and the loop is asleep: does it here, or wakes the loop. Never waits.
  void send_events();
  // Ends the turns, after the one under way: answers what waits with kClosed, gives what was said
  // up to `flush` to leave, and joins.
  void join(Millis flush);

  // --- On hr-loop: for tasks and conditions.
  JobRunner& jobs() { return jobs_; }
  EventBridge& events() { return events_; }
  void cancel_call(CallNumber call);  // Answers the call with kClosed, if it is still open.
  void resign();  // as the primary of a replica set
  bool has_resigned() const { return !hosting_ || hosting_->has_resigned(); }
  void leave();
  // Also waits until the node can tell whether it strands jobs.
  bool relayed() const { return !peer_ || (peer_->relayed(now_) && peer_->knows_consumers(now_)); }
  bool inboxes_empty() const { return !peer_ || peer_->inboxes_empty(now_); }
  bool ends_told() const { return !peer_ || peer_->told(); }
  bool adds_idle() const { return !peer_ || calls_.adds() == 0; }
  bool commits_idle() const { return !storage_ || submitted_ == through_; }
  bool links_idle() const { return (!links_ || links_->idle()) && now_.mono >= linger_until_; }
  Nanos time_to_connect() const { return parts_.transport.time_to_connect(); }
  std::vector<NodeId> sending_to() const { return links_ ? links_->sending_to() : std::vector<NodeId>(); }

 private:
  struct Submission {
    Waiter waiter;
    BeginCall begin;
  };
  struct PlainAdd {
    Waiter waiter;
    NewJob job;
  };
  struct Committed {
    std::uint64_t era = 0;
    CommitReport report;
  };
  struct ReadDone {
    std::uint64_t era = 0;
    std::vector<Continuation> continuations;
  };
  struct StoreFailed {
    std::uint64_t era = 0;
    Error error;
  };
  struct Condition {
    std::function<bool(Loop&)> holds;
    MonoTime deadline{};
    std::shared_ptr<std::promise<bool>> answer;
  };
  using Item =
      std::variant<Submission, PlainAdd, JobEnded, Committed, ReadDone, StoreFailed, Condition, Task>;

  // loop.cc: a turn.
  void run();
  bool run_lone(std::unique_lock<std::mutex>& held);
  void wait_for_input();
  void see_to_input();
  MonoTime next_deadline() const;
  // The node of a replica set has lost its lease. It ends at once, and in silence.
  bool is_fenced() const { return set_access_ != nullptr && !set_access_->holds(); }
  void woke_up();
  void take_inbox();
  void take(Submission& call);
  void take(PlainAdd& add);
  void begin_adds();
  void take(JobEnded& ended);
  void take(Committed& committed);
  void take(ReadDone& done);
  void take(StoreFailed& failed);
  void take(Condition& condition) { conditions_.push_back(std::move(condition)); }
  void take(Task& task) { task(*this); }
  void take_own_frames();
  void tick();
  void check_conditions();
  void metrics(MetricList& out) const;  // of all parts outside the Peer
  void begin_later();
  void finish();
  void on_frame(wire::Lane lane, const transport::RoutingId& from, transport::Frame frame,
                const transport::Origin& origin) override;
  void on_room(transport::LinkId link, wire::Lane lane) override;
  void on_ended(const transport::RoutingId& peer) override;
  void on_answered(transport::LinkId link) override;
  void on_connected(const NodeId& node, std::string_view source) override {
    if (links_) links_->addresses().on_connected(node, source, mono_now());
  }
  void on_note(Note&& note) override { act(note); }
  void on_revocation(BytesView revocation) override;
  void on_readable(int) override { discovery_.ready(); }
  void on_wait() override { turn_.unlock(); }
  void on_waited() override { turn_.lock(); }
  bool in_a_hurry() override { return parts_.plane.has_lone(); }

  // loop_actions.cc: what a turn asks for.
  void carry_out(TurnOutput output);
  void submit_reads();
  void end_hosting_turn();
  void act(Send& action);
  void act(SendEndpoint& action);
  void act(SendClient& action);
  void act(Reach& action);
  void act(Unreach& action);
  void act(PingEnded& ping) { links_->addresses().on_ping(ping.node, ping.sent_at, ping.is_answered, now_.mono); }
  void act(AnswerCall& action);
  void act(ServeCall& action);
  void act(MembersChanged&) { members_.on_changed(); }
  void act(ReadyNow&) { members_.on_ready(); }
  void act(RevocationsChanged&);
  void act(IncarnationNeeded& action);
  void act(NodeRefused& action) { parts_.board.set_refused_node(std::move(action.cause), now_.mono + RefusedPeers::kRememberedFor); }
  void act(Note& action) { parts_.note(action.code, std::move(action.text)); }
  void flush();
  void probe_readers();

  // loop_life.cc: the lives of the Peer.
  DiscoveryHooks discovery_hooks();
  Result<void> begin_life(Incarnation incarnation);
  Storage::Reports reports();
  PeerConfig peer_config(Incarnation incarnation);
  void end_life(const Error& why);
  void live_on();
  Result<void> open_again();

  const LoopParts parts_;
  const EventPlane::Emit emit_ = [this](const NodeId& to, Bytes& frame) {
    return !links_ || is_fenced() || links_->emit(to, frame);
  };
  SetAccess* const set_access_ = parts_.setup.internal.set ? parts_.setup.internal.set->access.get() : nullptr;
  Inbox<Item> inbox_;
  std::array<std::thread, 2> threads_;
  Lead lead_;
  std::mutex turn_;  // guards all that follows; hr-loop has it, but while it waits
  bool ending_ = false;
  Millis last_flush_{0};
  std::unique_ptr<Hosting> hosting_;  // with a data directory
  std::optional<HostedSet> hosted_;   // as the Peer knows it

  // One life of the Peer. All of it is void while the store is being opened again.
  std::uint64_t era_ = 0;
  std::unique_ptr<Storage> storage_;
  std::optional<Links> links_;
  std::unique_ptr<Peer> peer_;
  call::AddJoiner adds_{32};  // PlainAdds, while the inbox is being taken; more would only leave the processor's cache
  std::vector<Waiter> adders_;
  CommitNumber submitted_ = 0;
  CommitNumber through_ = 0;  // CommitReport::through
  std::vector<Read> waiting_reads_;  // for their commit; in order
  std::optional<wire::FrameBuilder> own_mail_[2];
  std::optional<Error> life_ends_;  // why this turn is the Peer's last
  Incarnation above_ = 0;           // what the next incarnation must exceed
  Error down_;                      // while there is no Peer: why
  MonoTime life_ended_{};
  MonoTime open_again_at_ = kNever;
  Millis open_again_pause_{0};

  NetworkWatch network_;
  Discovery discovery_;
  ClientIdentities identities_;
  RevocationKeeper revocations_{parts_.setup, parts_.transport, parts_.note};
  Calls calls_;
  JobRunner jobs_;
  EventBridge events_;
  std::shared_ptr<schedule::Declared::Own> declared_ = std::make_shared<schedule::Declared::Own>();
  std::vector<Condition> conditions_;
  std::vector<Submission> later_;  // their time to begin has not come

  // The turn.
  Now now_;
  MonoTime slept_at_{};
  MonoTime due_{};
  bool awake_ = false;
  bool more_ = false;   // the last wait left input behind
  bool again_ = false;  // there is something to do already: no wait
  bool lent_ = false;   // to a callback, after which the loop goes on without being woken
  unsigned ticks_put_off_ = 0;
  std::uint64_t slow_iterations_ = 0;
  MonoTime linger_until_{};
  MonoTime look_at_handshakes_{};
  MemberPublisher members_{parts_.board, parts_.plane, parts_.note, parts_.setup.beacon_port != 0};
  std::vector<Item> items_;
  std::vector<Bytes> gone_clients_;
  MonoTime probe_readers_at_{};
};

}  // namespace headrace::runtime
