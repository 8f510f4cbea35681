// What a client and its node have to do with each other: the calls under way, the subscriptions,
// and the thread that owns the channel.
//
// Owned by the Client; any thread, except where marked.
//
// The node's answer to a hello says who it is and where its data ROUTER is. When the connection
// broke, or calls stay unanswered, the client says hello again; if another life of the node
// answers, everything that is open is asked again. Calls that were never answered are repeated each
// second until their deadline. Adds are repeated in their order (core/call/add_order.h). A client without
// calls and subscriptions does not dial again, because the node may have closed the connection to make room.
//
// With several endpoints, the client says hello each second, which also keeps Greeting::owner
// fresh. When the connection breaks, the node stays silent or calls stall, a NodeSearch finds
// another node. Everything that is open is asked again there, but a change only if the same owner
// will get it.
//
// While the OwnerRule refuses the node, the calls for the owner are held back. Other calls go on.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <queue>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/call/add_order.h"
#include "core/call/joined_adds.h"
#include "core/wire/blob.h"
#include "core/wire/call.h"
#include "core/wire/frame.h"
#include "headrace/event_queue.h"
#include "headrace/node.h"
#include "nodes/client/callback_thread.h"
#include "nodes/client/channel_slot.h"
#include "nodes/client/node_search.h"
#include "nodes/client/owner_rule.h"
#include "nodes/client/request.h"
#include "nodes/client/stall_watch.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/signal_mask.h"
#include "transport/client_channel.h"
#include "transport/endpoint.h"
#include "transport/system/forks.h"

namespace headrace::client {

struct Dialing {
  std::vector<transport::Endpoint> nodes;  // At least one, in the order of preference.
  std::string cluster;  // Empty: any.
  Millis timeout;       // For the node's first answer.
  // open() does not wait for the node. Instead, a call that finds the client offline makes it dial,
  // and fails as soon as the dial does. Otherwise such a call waits for the node until its deadline.
  bool on_demand = false;
  bool is_default = false;  // The program has named no node. See default_node.h.
  std::string owner{};      // As ClientOptions::owner.
};

class Connection final : public CallTarget, public std::enable_shared_from_this<Connection> {
 public:
  // kUnreachable, kForbidden: a node of another cluster than `cluster`, if that is named, or one
  // side refuses the other's credential.
  static Result<std::shared_ptr<Connection>> open(Dialing dialing, transport::Security security);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // As the node said at open(). Empty for a connection on demand.
  const Greeting& greeting() const { return first_; }
  // The endpoint that is in use, or that was used last.
  const transport::Endpoint& node() const { return dialing_.nodes[at_]; }

  // Waits for a place, up to the deadline. After an error `done` is not called; else it will be,
  // once.
  Result<void> call(Request request);
  // call(), and waits for its end.
  Result<Answer> ask(Request request);
  Result<Answer> ask(call::Any call, Millis timeout) override;

  // The callbacks of these functions run on the CallbackThread.
  Result<bool> try_ask(call::Any call, Millis timeout, Then<Answer> done) override;
  Result<void> add_async(NewJob job, Then<JobHandle> done) override;
  Result<void> wait_async(const JobId& id, Then<JobInfo> done, std::stop_token given_up) override;
  Result<bool> try_request(const OutgoingEvent& event, bool all, Then<std::vector<Reply>> done,
                           std::stop_token given_up) override;
  Result<bool> try_publish(const OutgoingEvent& event, Then<Published> done);

  Result<JobInfo> wait(const JobId& id, std::optional<Millis> timeout) override;
  Result<std::vector<Reply>> request(const OutgoingEvent& event, bool all) override;
  Result<Published> publish(const OutgoingEvent& event);

  Result<std::shared_ptr<EventQueue>> subscribe(std::uint64_t number, Wanted wanted,
                                                Steady::time_point deadline);
  void unsubscribe(std::uint64_t number);
  std::uint64_t new_subscription();

  // Waits until the node has answered the calls that add, change or publish something, but not for
  // a node that has gone away.
  void drain(MonoTime deadline);
  // Ends the calls under way and the thread. Not on the client's own thread. The first call also
  // waits for the callbacks, until `callbacks_deadline`.
  void close(MonoTime callbacks_deadline = kNever);

 private:
  struct Pending {
    Request request;
    std::size_t bytes = 0;
    wire::Lane lane = wire::Lane::kControl;  // where it was sent
    bool sent = false;  // it may have reached the node
    NodeId owner{};  // As the node named it when the call was first sent.
    unsigned put_off = 0;  // repeats, for a large answer that comes
    std::string wait_cause{};  // as the node has last told
    Steady::time_point due{};  // of its newest entry in due_
    bool pauses = false;  // between two rounds
    std::shared_ptr<std::vector<Request::Done>> adders{};  // Of a joined add: one for each job.
    unsigned breaks = 0;  // Of the connection, while the call was open.
    bool parked = false;  // It was sent to an earlier node, and the present node is refused.
  };
  // The newest adds, which are not yet a call.
  struct Joining {
    call::AddJoiner jobs;
    std::vector<Request::Done> adders{};
    std::size_t bytes = 0;
    Steady::time_point first_deadline{}, deadline{};  // The second one is the latest.
    Steady::time_point send_at{};
  };
  struct Subscribed {
    Wanted wanted;
    std::shared_ptr<EventQueue> queue;
  };
  using Due = std::pair<Steady::time_point, std::uint64_t>;  // when to look at a call
  using Ended = std::vector<std::pair<Request::Done, Error>>;

  // Between two hellos, repeats of a call, signs of life.
  static constexpr Millis kRepeat{1000};

  Connection(Dialing dialing, transport::Security security);

  bool has_fallbacks() const { return dialing_.nodes.size() > 1; }
  // Whether a hello is due each second. With several endpoints, the search greets while offline.
  bool says_hello() const {
    if (has_fallbacks()) return online_;
    return online_ ? is_refused() || rule_.has_demand() : is_in_use() || hello_deadline_.has_value();
  }
  bool is_in_use() const { return !pending_.empty() || !subscriptions_.empty(); }
  bool is_refused() const { return fit_ == OwnerRule::Fit::kRefused; }
  bool holds_work() const { return is_refused() || leaving_for_.has_value(); }
  bool is_held(const Pending& pending) const {
    return holds_work() && needs_owner(pending.request.call);
  }
  Result<void> greet_any();
  Steady::time_point next_search() const;
  void keep_a_node();
  void begin_search();
  void weigh_other_node(Result<NodeSearch::Found> found);
  void leave_when_quiet();
  void move_to(NodeSearch::Found found);
  void end_changes_for_other_owners(const Greeting& hello, Ended& ended);
  void follow_owner(const Greeting& hello);
  void judge_node(Ended& ended);
  void end_held(std::uint64_t last, Ended& ended);
  void watch_for_stall(Steady::time_point now, const Pending& pending);
  std::string why_late() const;

  Result<void> greet();
  Result<void> connect(const std::function<bool()>& give_up);
  Result<void> check_cluster(const Greeting& node) const;
  Error nobody_there() const;
  Error silent_node() const;
  Error crowded_node() const;
  bool tries_again();
  Error no_room() const;
  bool is_online();

  // Returns the call's number, or 0 if there was no place until `room_deadline`. An add that joins
  // others has no number yet, and gets kJoined.
  static constexpr std::uint64_t kJoined = UINT64_MAX;
  Result<std::uint64_t> begin(Request request, Steady::time_point room_deadline);
  // begin() with a callback of the program. Returns false if there was no place.
  Result<bool> start(Request request, Then<Answer> done, Steady::time_point room_deadline,
                     const std::stop_token& given_up);
  // Drops a call without running its callback.
  void forget(std::uint64_t number);

  bool is_ours() const { return forks_ == transport::forks(); }  // not in a forked child

  static MonoTime to_mono(Steady::time_point time) { return MonoTime{time.time_since_epoch()}; }

  // On the client's thread.
  void run();
  void dial_if_in_use();
  void dial_on_demand();
  void end_unsent(const Error& why, std::uint64_t last = UINT64_MAX);
  bool flush();
  Millis until_due();
  void take(const transport::Frame& frame);
  void on_reply(const wire::AnswerMessage& reply, bool from_node);
  void on_event(const wire::ClientEventMessage& event);
  void on_hello(const Greeting& hello);
  void on_time();
  void on_broken();
  void on_refused(const Error& why);
  void on_end();
  void finish(Ended& ended);
  void tell(const Request::Done& done, Result<Answer> answer) const;
  std::optional<Bytes> whole(const wire::PayloadRef& ref);

  // With mutex_ held.
  wire::FrameBuilder& lane(wire::Lane lane) { return lanes_[static_cast<std::size_t>(lane)]; }
  void say_hello(Steady::time_point now);
  void say_alive(Steady::time_point now);
  void send(std::uint64_t number, Pending& pending);
  wire::Lane send(std::uint64_t number, call::Any& call, bool repeat = false);
  void send_subscription(std::uint64_t number, const Subscribed& subscribed);
  void open_call(std::uint64_t number, Pending pending);
  bool may_join(const Request& request) const;
  bool join(Request& request, std::size_t bytes);
  void end_joining();
  void end_joining_if_due();
  void split_joined_adds();
  std::size_t unanswered() const { return pending_.size() + joined_adds_ + joining_.jobs.size(); }
  void send_adds();
  void send_all_again();
  void look_at(Steady::time_point now, std::uint64_t number, bool& silent, Ended& ended);
  void end_sent(const std::function<bool(const Pending&)>& which, const std::string& why,
                Ended& ended);
  void set_due(std::uint64_t number, Pending& pending, Steady::time_point due);
  bool begin_next_round(std::uint64_t number, Pending& pending, const Result<Answer>& answer);
  void end_wait_at_node(std::uint64_t number, const Pending& pending);
  bool has_unsent() const;
  bool has_room(std::size_t bytes) const;
  void give_ids(call::Any& call);
  Pending remove(std::unordered_map<std::uint64_t, Pending>::iterator at);
  Error given_up(const Pending& pending, const std::string& why) const;

  ChannelSlot channel_;
  const Dialing dialing_;
  const transport::Security security_;
  std::atomic<std::size_t> at_{0};  // The index of node().
  const std::string user_;
  Greeting first_;
  const std::uint64_t id_half_;  // of the ids of this client's jobs
  const unsigned forks_ = transport::forks();
  const runtime::SignalMask signals_;  // of who connected: for the program's callbacks
  wire::BlobAssembler blobs_;    // the client's thread
  Steady::time_point piece_at_{};  // likewise: the last one came
  Steady::time_point dialled_at_{};  // likewise
  unsigned cut_offs_ = 0;  // likewise: of the present attempt to connect
  std::optional<Steady::time_point> hello_deadline_;  // likewise: set while a dial awaits the hello
  const std::shared_ptr<CallbackThread> callbacks_ = std::make_shared<CallbackThread>();
  std::atomic<std::size_t> waits_{0};  // pending calls in rounds

  // For several endpoints, on the client's thread.
  std::unique_ptr<NodeSearch> search_;
  bool search_is_complete_ = false;  // The search tries all endpoints.
  std::uint64_t calls_before_search_ = 0;
  Steady::time_point search_again_at_{};
  std::optional<Steady::time_point> unheard_since_;  // The first hello since the node's last frame.
  std::optional<Steady::time_point> owner_away_since_;  // See Greeting::owner_away.
  std::size_t rotations_ = 0;  // Of the endpoints, for the searches during that time.
  std::size_t at_before_ = 0;
  StallWatch stalls_;
  Steady::time_point look_for_set_at_{};  // While the node is outside the cluster's set.
  Millis look_for_set_every_ = kRepeat;
  Steady::time_point leave_by_{};

  std::mutex mutex_;
  std::condition_variable room_;
  std::condition_variable drained_;
  Greeting hello_;  // the node as it is now
  // Only the client's thread changes these three.
  OwnerRule rule_{dialing_.owner, has_fallbacks()};
  OwnerRule::Fit fit_ = OwnerRule::Fit::kAllowed;  // Of hello_.
  std::optional<NodeSearch::Found> leaving_for_;   // A better node, while open changes finish.
  wire::FrameBuilder lanes_[2];
  Bytes scratch_;  // the message being written
  std::unordered_map<std::uint64_t, Pending> pending_;
  call::AddOrder adds_;  // of those
  Joining joining_;
  std::size_t joined_adds_ = 0;  // The jobs of the joined calls, except the first of each call.
  std::size_t pending_bytes_ = 0;
  std::priority_queue<Due, std::vector<Due>, std::greater<>> due_;
  std::map<std::uint64_t, Subscribed> subscriptions_;
  std::uint64_t last_call_ = 0;
  std::uint64_t last_blob_ = 0;
  std::uint64_t last_subscription_ = 0;
  std::uint64_t last_job_ = 0;
  std::uint64_t hello_call_ = 0;  // 0: none is open
  Steady::time_point hello_at_{};
  Steady::time_point alive_at_{};
  bool online_ = false;  // the node answered, and the connection stands since
  bool closing_ = false;
  std::thread thread_;
};

}  // namespace headrace::client
