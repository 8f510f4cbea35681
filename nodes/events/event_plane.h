// EventPlane: the best-effort events of a node, from publish() to the callbacks. What becomes of an
// event says core/event's EventMachine. The plane puts a lock around that, because events are too many
// to be handed to the loop one by one: a publisher writes into the frame that the loop will send, a
// worker takes what the loop decoded. It has the waiting, the workers, and the loop's sleep.
//
// Owned by the runtime; outlives its loop and its workers' use of it. Threads: publish,
// try_publish, request, add_registration, remove_registration, match_count, wait_listener, metrics,
// close: any. run: workers.
// Everything under "the loop": the loop's thread. One mutex guards all state, for short sections:
// no callback, hook or socket is ever called under it.
//
// Blocks: publish and wait_listener, up to their timeout; remove_registration, while a callback of
// that registration runs on another thread; nothing else.
//
// Limits: limits::kLaneWindowBytes under way to a node, limits::kEventQueueBytes waiting for the
// sockets altogether, limits::kEventBacklogBytes behind payloads that go in pieces,
// limits::kRegistrationQueueBytes waiting for one registration's callbacks. What finds no room is
// dropped and counted.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/context/event_port.h"
#include "core/event/event_machine.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/node.h"
#include "headrace/time.h"
#include "nodes/events/early_requests.h"
#include "nodes/events/evaluators.h"
#include "nodes/events/waiting_publish.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

struct EventPlaneConfig {
  NodeId self;
  Incarnation incarnation = 0;
  std::uint64_t cluster = 0;  // wire::cluster_hash of its name
  bool lone = false;          // the loop takes take_lone()
  bool shared_memory = false;
  bool sealed_pool = false;  // see PoolFile::create()
  std::size_t pool_bytes = 0;  // as NodeOptions::shared_memory_size
  bool knows_cluster = true;   // Otherwise the loop calls on_cluster_known().
};

struct EventPlaneHooks {
  std::function<MonoTime()> mono;
  std::function<WallTime()> wall;  // one thread at a time
  // Any thread.
  std::function<void()> wake;  // the loop has work and is asleep: wake it, or send_few()
  std::function<void(RegistrationId)> schedule;  // call run() once, soon, on a worker thread
  // Let go of it soon, on a worker thread, but not at once, as the lock is held: what a callback
  // holds may call the node as it ends.
  std::function<void(std::shared_ptr<const void>)> part_with;
  Log note;
  std::function<bool()> in_callback;  // on the calling thread; see shut()
  // The loop's thread, out of receive(), set_member(), flush() and tick().
  std::function<void(const NodeId&, Bytes)> send_control;  // Peer::send_event_control
  std::function<void(Bytes)> registrations_changed;        // Peer::set_registrations
  std::function<std::vector<NodeId>()> sending_to{};       // Links::sending_to; optional
};

// What few events have.
struct EventOptions {
  BytesView headers{};  // encoded
  bool retain = false;
  bool local = false;
  const PayloadCopy* loan = nullptr;  // the payload is this result of loan()
  std::string_view holder{};          // of a retained event: see Shares
  BytesView extras{};                 // Optional: `headers` as encoded extras, which saves that work.
  bool is_of_client = false;
};

class NodePool;
class ReplyPath;

class EventPlane final : public EventPort {
 public:
  using Callback = std::function<void(const Event&)>;
  using Evaluate = std::function<bool(const Event&)>;
  using OnLoss = std::function<void(std::uint64_t events)>;  // Called on the loop. See EventMachine::Output.
  // The hooks of a registration that stands for a client's subscription.
  struct ForClient {
    Evaluators::Warn warn;
    OnLoss on_loss;
    // The callback has had a page of retained events, and is not called again until open_page().
    std::function<void()> on_page_end;
  };
  using Done = std::function<void(Result<Published>)>;
  // Takes the frame if there is room for it; else leaves it alone and returns false.
  using Emit = std::function<bool(const NodeId&, Bytes& frame)>;

  EventPlane(EventPlaneConfig config, EventPlaneHooks hooks);
  ~EventPlane() override;

  // --- Any thread. `params` is an encoded ParamSet, empty for none.
  // Waits up to `timeout` for room at the destinations that are moving; a stalled one is dropped at
  // once, as is one without room in time; with kForever none is. kInvalid: topic, sizes. kForbidden:
  // `$sys`. kClosed.
  Result<Published> publish(std::string_view topic, BytesView params, BytesView payload,
                            Millis timeout, const EventOptions& options = {});
  Result<Published> try_publish(std::string_view topic, BytesView params, BytesView payload,
                                const EventOptions& options = {}) {
    return publish(topic, params, payload, Millis{0}, options);
  }
  // As publish(), but never blocks. If the event has to wait, the call sets `waiting`, which then
  // gives the result.
  Result<Published> start_publish(std::string_view topic, BytesView params, BytesView payload,
                                  Millis patience, std::shared_ptr<WaitingPublish>& waiting,
                                  const EventOptions& options = {}, BytesView verdicts = {});
  void withdraw(const WaitingPublish& waiting);  // ends the wait, as its timeout would
  // A payload in shared memory, for the caller to fill. Null if there is no room or no need.
  PayloadCopy loan(std::size_t size);
  // An event that waits for its answers: the first, or all. `done` gets them, or the error, once, on
  // any thread and perhaps at once. Returns the request's number.
  std::uint64_t request(std::string_view topic, BytesView params, BytesView payload, Millis timeout,
                        bool all, OpenRequests::Done done, const EventOptions& options = {}, BytesView verdicts = {});
  // Runs the program's evaluators, as publish() does by itself: so neither is for the loop.
  Bytes verdicts(std::string_view topic, BytesView params, BytesView payload, const EventOptions& options);
  void forget_request(std::uint64_t number);  // `done` is told no more, unless it is under way
  // An event of Headrace's own, to this node's registrations and no other node. Never blocks: what
  // finds no room in time is dropped and counted.
  void publish_system(std::string_view topic, BytesView params);
  // Nodes that an event there would go to; 0 for what is no topic.
  std::size_t match_count(std::string_view topic);
  // Whether a listener has yet to accept events, or may be unknown because this node has just started.
  bool expects_listeners(std::string_view topic);
  // Until a listener accepts events, and then for a moment while expects_listeners(). kInvalid,
  // kTimeout, kClosed.
  Result<void> wait_listener(std::string_view topic, Millis timeout);

  // kInvalid, kFull, kClosed. `buffer` is the queue that the callback fills, if there is one. No
  // callback starts while the buffer asks for a pause.
  Result<RegistrationId> add_registration(const Wanted& wanted, Callback callback,
                                          Evaluate evaluate = {},
                                          std::shared_ptr<EventQueue> buffer = {},
                                          ForClient client = {});
  void open_page(RegistrationId id);
  // See EventMachine.
  void set_paused(RegistrationId id, bool is_paused);
  void repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost);
  // For a registration with a buffer. See Feeder.
  void resume(RegistrationId id) { hooks_.schedule(id); }
  void drain(RegistrationId id);
  void report_drops(RegistrationId id);
  void count_failure(RegistrationId id);
  Evaluators& evaluators() { return evaluators_; }
  std::vector<RegistrationInfo> registrations() const override;  // by id
  bool hears_jobs() const override { return hears_jobs_.load(std::memory_order_relaxed); }
  // True once, unless its count has run out. None of its callbacks starts afterwards; waits for one that runs, unless called
  // inside it, or inside one that it waits for itself.
  // The loop passes `wait` = false, because a callback or an evaluator may be waiting for the loop.
  bool remove_registration(RegistrationId id, bool wait = true);

  void metrics(MetricList& out) const;
  // No event waits for a callback, and none runs.
  bool idle() const;
  // Who publishes from now on gets kClosed, unless it is a callback.
  void shut();
  // What callbacks run, for people.
  std::vector<std::string> running() const;
  // Ends all waiting with kClosed, drops what waits for callbacks, and lets none start any more.
  void close();
  void end_shared_memory();  // once the loop has ended

  // --- Workers, as asked for by schedule(): runs some callbacks of that registration, and asks
  // again if there are more.
  void run(RegistrationId id);

  // --- The loop.
  void set_member(const NodeId& node, Incarnation life, BytesView registrations) override;
  void remove_member(const NodeId& node) override;
  void remove_leaving_member(const NodeId& node) override;
  void forget_member(const NodeId& node) override;
  void receive(const Now& now, const NodeId& from, Incarnation life, BytesView message,
               const std::shared_ptr<const void>& frame) override;
  void on_stored(const EventRow& event, std::optional<unsigned> depth) override;
  bool has_listener(const EventRow& event) override;
  EventCounts event_totals() const override;
  void count_links(call::LinkTotals& links) const override;
  void begin_activity_period() override;
  void list_topics(call::NodeActivity& activity) const override;
  void refuse_events();  // of others, from now on
  void on_cluster_known();
  // A registration that the last receive() gave a single event, and whose callbacks are quick: the
  // loop may run() it itself, or must schedule it. The next receive() does the latter.
  std::optional<RegistrationId> take_lone() { return std::exchange(lone_, {}); }
  bool has_lone() const { return lone_.has_value(); }
  // The node goes on under another incarnation and meets its members anew. What was under way is
  // dropped; registrations, and what waits for their callbacks, stay.
  void restart(Incarnation incarnation);
  // As publish(), but `done` is told instead, on this thread: at once, or out of tick() or flush().
  void publish_async(std::string_view topic, BytesView params, BytesView payload, Millis patience,
                     Done done, const EventOptions& options = {});

  // Each turn: sends control messages that are due, then hands over frames for the data lane
  // (whole, head included), the nodes taking turns. A node whose frame was refused is passed over
  // until on_room(). `spare`: memory for frames to come.
  void flush(const Emit& emit, std::vector<Bytes> spare = {});
  void on_room(const NodeId& node);
  void tick(MonoTime now);  // when next_timer() has come
  MonoTime next_timer() const;
  bool all_arrived();     // what was published, at nodes that move
  std::size_t unconfirmed_nodes() const;  // See EventSender.

  // Any thread, in place of the loop while that waits: hands over a few frames. False if the loop has
  // to see to the rest, or to frames that were refused, or had better gather what comes: where
  // events follow each other closely a frame for each would be slow.
  bool send_few(const Emit& emit);

  // Around a wait of the loop: if before_sleep() returns false there is work, so do not wait. While
  // the loop is awake nobody calls wake(), so that a fast publisher does not pay for one an event.
  // After a turn that sent many events it takes a nap of some 250 us first: a publisher on the same
  // CPU fills whole frames then, where it would else wake the loop for each handful of events.
  bool before_sleep();
  void lend();  // the loop does something else for a moment: others call wake() as if it slept
  void after_sleep();

 private:
  // A registration's callback.
  struct Runner {
    Runner(Callback function, Evaluate evaluator, NamedFilter::Shared asks, bool wanted_phase,
           std::shared_ptr<EventQueue> filled)
        : callback(std::move(function)), evaluate(std::move(evaluator)), question(std::move(asks)), phase(wanted_phase),
          buffer(std::move(filled)) {}

    void act(const Event& event, std::optional<bool> verdict = {});

    ForClient client{};  // Constant once the registration has been added.
    std::size_t page_bytes HEADRACE_GUARDED_BY(&EventPlane::mutex_) = 0;
    bool awaits_page HEADRACE_GUARDED_BY(&EventPlane::mutex_) = false;
    const Callback callback;
    const Evaluate evaluate;  // may be empty
    const NamedFilter::Shared question;  // whose verdict, if an event brings one, stands for `evaluate`
    const bool phase;
    const std::shared_ptr<EventQueue> buffer;  // may be null
    std::atomic<std::uint64_t> ended{0};     // events that are done with
    std::atomic<std::uint64_t> declined{0};  // ... by `evaluate`
    std::atomic<std::uint64_t> failed{0};    // ... by an exception
    std::atomic<bool> removed{false};        // no further one may start
    bool running HEADRACE_GUARDED_BY(&EventPlane::mutex_) = false;
    bool quick HEADRACE_GUARDED_BY(&EventPlane::mutex_) = true;
    bool warns_of_drops HEADRACE_GUARDED_BY(&EventPlane::mutex_) = false;  // Until it has warned.
    std::array<Nanos, 2> requests
        HEADRACE_GUARDED_BY(&EventPlane::mutex_){};  // what the last ones took
    // The last extras that had only a program's headers, and those headers. Events tend to repeat
    // their headers. Only the thread that runs the callback uses these two.
    Bytes last_extras{};
    Headers last_headers{};
  };
  // Of a callback.
  struct Failure {
    static Failure caught();  // in a handler of exceptions
    std::string why;
    bool told = false;  // it needs no note
  };
  friend ReplyPath;
  using Lock = transport::MutexLock;
  using Copy = EventMachine::Copy;
  using Offered = EventMachine::Offered;
  // What few events have.
  struct Prepared {
    Bytes extras{};  // encoded, of headers and verdicts
    Copy payload{};  // of one that will go in pieces or through shared memory
  };

  Result<Published> publish(wire::EventMessage& event, const Copy& copy, Millis timeout,
                            const EventOptions& options);
  Result<const Offered*> offer(wire::EventMessage& event, const Copy& copy, Millis timeout,
                               const EventOptions& options) HEADRACE_REQUIRES(mutex_);
  Copy prepare_payload(std::string_view topic, BytesView payload, const EventOptions& options);
  Copy prepare_answer(const NodeId& asker, BytesView payload);
  Copy copy_payload(BytesView payload, bool shared, bool wanted);
  void pool_metrics(MetricList& out) const;
  Prepared prepare(std::string_view topic, BytesView payload, const EventOptions& options, BytesView verdicts = {});
  Result<std::uint32_t> deliver(Lock& lock, const wire::EventMessage& event, const Offered& offered,
                                const Copy& payload, Millis timeout) HEADRACE_RELEASES(mutex_);
  void keep_pace(std::size_t payload_bytes);
  Result<void> answer(Asked& asked, BytesView params, BytesView payload, bool failed, bool may_block);
  std::optional<Note> first_drops(RegistrationId id, Runner& runner) HEADRACE_REQUIRES(mutex_);
  std::vector<RegistrationInfo> list_registrations(std::size_t most) const HEADRACE_REQUIRES(mutex_);
  void let_go_of(std::shared_ptr<Asked> asked);
  void send_early_requests();
  enum class Handed : std::uint8_t { kAll, kSome, kRefused };
  Handed hand_over(const Emit& emit, MonoTime now);
  bool rest();  // before_sleep() without a nap
  bool is_shut() const HEADRACE_REQUIRES(mutex_) {  // for the calling thread
    return closed_ || (shut_ && !hooks_.in_callback());
  }
  bool must_wake() HEADRACE_REQUIRES(mutex_);
  void tell_changes() HEADRACE_REQUIRES(mutex_);
  bool is_lone(std::uint64_t received, const std::vector<RegistrationId>& runnable) const
      HEADRACE_REQUIRES(mutex_);
  void leave(Lock& lock) HEADRACE_RELEASES(mutex_);
  void leave(Lock& lock, EventMachine::Output& output) HEADRACE_RELEASES(mutex_);
  void leave_sent(Lock& lock) HEADRACE_RELEASES(mutex_);
  void set_idle(Runner& runner) HEADRACE_REQUIRES(mutex_);
  EventIntake::Progress progress(RegistrationId id) const HEADRACE_REQUIRES(mutex_);
  bool run_batch(Runner& runner, EventBatch& batch, MonoTime until);
  void run_callback(Runner& runner, const Event& event, const wire::EventMessage& sent,
                    const std::shared_ptr<Asked>& asked);
  static std::optional<Failure> invoke(Runner& runner, const Event& event,
                                       const wire::EventMessage& sent,
                                       const std::shared_ptr<Replier>& replier);
  void run_plain(Runner& runner, const Event& event);
  void count(Runner& runner, const Event& event, const Failure& failure);

  const EventPlaneConfig config_;
  const EventPlaneHooks hooks_;
  Evaluators evaluators_{hooks_.note};
  const std::unique_ptr<NodePool> pool_;  // null without shared memory

  mutable transport::Mutex mutex_;
  // Publishers: something was admitted or dropped. wait_listener: somebody registered.
  std::condition_variable room_;
  std::condition_variable ended_;  // removers: a worker left a registration
  std::unordered_map<RegistrationId, std::shared_ptr<Runner>> runners_ HEADRACE_GUARDED_BY(mutex_);
  std::vector<Runner*> busy_ HEADRACE_GUARDED_BY(mutex_);  // whose callbacks run
  EventMachine machine_ HEADRACE_GUARDED_BY(mutex_);
  bool knows_cluster_ HEADRACE_GUARDED_BY(mutex_) = config_.knows_cluster;
  EarlyRequests early_requests_ HEADRACE_GUARDED_BY(mutex_);
  MonoTime early_requests_at_ HEADRACE_GUARDED_BY(mutex_) = kNever;  // The next look at them.
  std::atomic<std::uint64_t> last_request_{0};
  const std::shared_ptr<ReplyPath> back_;  // of answers to the requests of others
  std::optional<RegistrationId> lone_;  // the loop's own
  bool asleep_ HEADRACE_GUARDED_BY(mutex_) = false;
  // Of the loop, or who sends in its place.
  std::size_t sent_ = 0;  // events, since the loop last looked for sleep
  MonoTime few_at_{};     // the last send_few()
  bool shut_ HEADRACE_GUARDED_BY(mutex_) = false;
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
  // Ended by close(). The first unregister() of each still returns true.
  std::unordered_set<RegistrationId> ended_by_close_ HEADRACE_GUARDED_BY(mutex_);
  std::size_t waiting_ HEADRACE_GUARDED_BY(mutex_) = 0;         // in `room_`
  std::uint64_t told_changes_ HEADRACE_GUARDED_BY(mutex_) = 0;  // of the machine's
  std::atomic<std::uint64_t> delivered_{0}, failed_{0};
  std::atomic<bool> hears_jobs_{false};
};

}  // namespace headrace::runtime
