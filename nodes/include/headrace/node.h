// Node: your program's membership in a Headrace cluster. A node publishes and receives events, and
// adds and runs jobs. Start with docs/concepts.md and docs/guides/cpp.md.
//
// These rules hold for a Node and for every object that you get from it:
// - Threads: you may call any function from any thread, callbacks included. A function that is
//   marked [no callback] must not be called from a callback or a job handler.
// - Blocking: a function blocks only if it has a `timeout` or if its comment says so. A call that
//   needs an answer from a node allows at least 1 s for it, even with a timeout of 0. Closing the
//   node ends a wait with kClosed.
// - A function that takes a Completion `done` never blocks, despite its `timeout`, and any callback
//   may call it. If the function returns an error, such as kFull at the limit of pending calls,
//   `done` does not run. Otherwise `done` runs exactly once as a callback, and never inside the
//   call. A wait ends with kClosed if you request a stop on its `stop` token. Apart from those
//   of waits, the `done` callbacks run one at a time in the order of the answers, so keep them short.
// - Errors: functions return a Result (headrace/error.h) and do not throw. kInvalid (a bad
//   argument), kTimeout and kClosed are not listed at every function. A call that needs a store
//   fails with kNoStore if the node has no data directory and finds no owner node. After
//   kOutcomeUnknown a job may or may not be stored. Add it again with the ID from the error
//   message, which cannot create a second job.
// - Callbacks run on the node's threads with no lock held. A Registration runs one callback at a
//   time, in order. A Consumer runs up to `parallel` handlers at once. A slow or blocking callback
//   delays no other work, as long as at most 64 event callbacks (limits::kStandIns) are slow at
//   once. The destructors of a callback's captures may call the node.
// - Exceptions from callbacks are caught. For an event, the node counts and logs the exception. For
//   a job, the attempt fails.
// - A child process that a callback forks exits, as with _exit(0), when the callback returns.
// - Registration and Consumer can be moved but not copied. They and all other handles may outlive
//   the Node. Their calls then fail with kClosed.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/event.h"
#include "headrace/jobs.h"
#include "headrace/member.h"
#include "headrace/metric.h"
#include "headrace/note_level.h"
#include "headrace/outbox.h"
#include "headrace/queues.h"
#include "headrace/replicas.h"
#include "headrace/schedules.h"
#include "headrace/settings.h"
#include "headrace/subscription.h"
#include "headrace/version.h"

namespace headrace {

class MetricList;
class Node;
struct NodeOptions;

namespace runtime {
class Runtime;  // the threads behind a Node
struct EventAccess;
struct InternalOptions;
struct Setup;
const Setup& setup_of(const Node& node);
Result<Node> open_node(NodeOptions options, InternalOptions internal);
bool in_callback(const Node& node);
std::shared_ptr<CallTarget> target_of(const Node& node);
std::vector<std::string> abandoned_jobs(const Node& node);
void count(const Node& node, const MetricList& increments);  // Adds to the node's metrics.
}  // namespace runtime

// A log message of a node. See NodeOptions::note.
struct NodeNote {
  NoteLevel level = NoteLevel::kWarning;
  std::string node{};  // The node's name. Empty if the node has no name yet.
  std::string text{};  // For people. The wording may change between releases.
  std::string code{};  // For programs, and stable: see docs/reference/log-messages.md.
};

// The options of Node::open(). docs/operations/network.md explains the network options.
struct NodeOptions {
  // Display name. Empty: the name of the store's last start, or else two words derived from the ID.
  std::string name{};
  // The data directory, which holds the node's store. A leading `~` or `$HOME` is the user's home.
  // Empty: the node has no store, and its owner node stores its jobs and durable events.
  std::filesystem::path data{};
  // The endpoint to listen on. The host may be an interface name, for example "tcp://eth0:7420".
  // Empty: a free port on loopback, or on all interfaces with `lan`.
  std::string listen{};
  std::vector<std::string> join{};  // Seeds: endpoints of nodes through which to join the cluster.
  // The name or ID of the replica set or node that stores this node's jobs. A node without a store
  // may give an endpoint instead. Empty: the node chooses, as in docs/reference/owners.md.
  std::string owner{};
  std::string cluster{"default"};             // Nodes with another cluster name are ignored.
  std::map<std::string, std::string> tags{};  // Labels that a queue's `nodes` option can select.
  // Listen in plain text on any address. Anyone who can reach the node can then read and change all
  // data. Without this option, an address other than loopback needs a `credential`.
  bool insecure = false;
  // Listen on all interfaces and discover nodes on the local network. By default, a node discovers
  // only the nodes of the same user on this machine, and a daemon only at the default address.
  bool lan = false;
  bool beacon = true;  // Discover the other nodes of the cluster with UDP beacons.
  // The UDP port for beacons. It must be the same on all nodes. 0: use $HEADRACE_BEACON (a port or
  // "off"), or 7420 if that is not set.
  std::uint16_t beacon_port = 0;
  // Retention of finished jobs, for result(), get() and find(). A job that succeeded is kept for
  // `keep_results`, and each queue keeps at most `keep_results_count` such jobs. The oldest also give
  // way when results exceed their share of the disk or the memory. GIVEN_UP and ERROR jobs stay until
  // they are retried or removed. Other finished jobs are kept for a week, or for `keep_results` if
  // that is longer. A queue can set its own retention (docs/reference/queues.md).
  Millis keep_results = std::chrono::hours{24};
  std::uint64_t keep_results_count = UINT64_MAX;

  // Receives the node's log messages, from before open() returns until the node has closed. It runs
  // on a thread of the node, one message at a time and in order, and never in a forked child. Like
  // any callback it may be slow, call the node and throw. At most 256 messages wait for it, and at
  // most 256 are accepted per second. A later message reports how many were dropped.
  // Messages go to standard error if `note` is empty, or if `note` has not received them when
  // close() returns. There, kInformation appears only if $HEADRACE_LOG is set.
  std::function<void(const NodeNote&)> note{};
  // The most job handlers that run at once, over all consumers of this node. 0: no limit.
  unsigned parallel = 0;
  // Set this if `data` was moved or restored and no other copy of it is running. The node then
  // skips the duplicate-identity check at start-up (docs/operations/storage.md).
  bool moved = false;
  // Start although `data` is a backup, or although the store is new and takes the name and address
  // of a stopped store that has unfinished work. Otherwise open() fails with kInvalid.
  bool force = false;

  // docs/operations/security.md explains the following options.
  // The path or the text of a credential. Empty: $HEADRACE_CREDENTIAL, or else the credential that
  // `headrace pair` has stored. A node on loopback uses only a credential that is named, unless
  // a seed in `join` is secure. The node then also listens where that seed can reach it.
  std::string credential{};
  // Also connect to nodes that listen in plain text, during a rolling upgrade. $HEADRACE_MIGRATE=1
  // has the same effect.
  bool migrate = false;
  // A plain node refuses all users of this machine but its own, root and these, given by name or ID.
  // Implies `is_private`.
  std::vector<std::string> allow_users{};
  // Without this option, a plain node also admits the users that a node admits which it joins.
  bool is_private = false;

  // The endpoint on which the node of a replica set listens while this node is the set's primary.
  // Empty: a free port on the same addresses as `listen`. See docs/guides/replication.md.
  std::string replica_listen{};
  // Exchange events and jobs with the plain nodes of this user and machine over Unix sockets, which
  // are faster than TCP. False: use only TCP, in both directions.
  bool unix_sockets = true;
  // Exchange large event payloads with your user's other nodes on this machine through shared
  // memory. See "Large payloads" in docs/guides/events.md.
  bool shared_memory = true;
  // The most shared memory that this node uses for its own payloads, from 1 to 512 MiB, in bytes.
  // 0: 512 MiB, or an eighth of the memory limit of the process's cgroup if that is less.
  std::size_t shared_memory_size = 0;

  // Run as a leaf: a worker that listens nowhere and stays out of the membership. A leaf dials
  // every node that has a data directory, and needs `join`. It runs and adds jobs, and publishes
  // durable events. Its functions for best-effort events fail with kInvalid, and members() lists
  // only the nodes with a data directory. See docs/operations/network.md.
  bool leaf = false;
};

// The options of Node::hand_over().
struct HandOverOptions {
  // The name or ID of the successor node. Empty: the longest-running node that has a store.
  std::string to{};
  // Leave the cluster permanently. The finished jobs move too, with their results. The data
  // directory cannot be opened again.
  bool retire = false;
  // How long running jobs may continue. They are then requeued, which does not count as an attempt.
  Millis drain{5000};
  Millis timeout{40000};  // After `drain`, fail if the transfer stalls for this long.
};

class Node {
 public:
  // Opens the store and the sockets, and starts the node's threads. Blocks until that is done. The
  // node joins the cluster in the background: see wait_ready().
  // - kInUse: another node or program holds the port or the data directory.
  // - kStore: the store cannot be opened.
  // - kForbidden: the node is to listen on the network, but has no usable credential.
  // - kInvalid: an option is invalid.
  static Result<Node> open(NodeOptions options = {});

  // Calls close() with a `drain` of 0, then blocks until all callbacks have returned, because they
  // may use objects that are destroyed with the node. Destroying a node from one of its own
  // callbacks aborts the program, unless exit() does it.
  ~Node();
  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;

  // Shuts the node down and blocks until that is done. Asks job handlers to stop, gives callbacks
  // `drain` to return, and requeues the jobs that are still running. Then flushes the store and
  // leaves the cluster. Events and results are sent while their link advances, until the end of
  // `drain` or for 5 s, whichever is later. A warning in the log reports the rest.
  // kTimeout: the node is closed, but the callbacks that the error names are still running, and
  // their results are lost. Call close() again to wait for them. A callback of this node cannot
  // call close() (kInvalid). It can call stop() or close_async().
  Result<void> close(Millis drain = Millis{5000});
  // Like close(), but never blocks, so that your event loop can finish its deferred jobs. `done`
  // may destroy the node. With descriptor(), go on calling run_ready() until `done` has run. A later
  // close() and the destructor wait for `done`. kClosed: closing has already begun.
  Result<void> close_async(Millis drain, Completion<void> done);

  // Transfers all unfinished jobs, and the queues whose home node this is, to another node. Call it
  // before close(). Blocks, and returns the number of transferred jobs. It fails with kUnreachable
  // if no successor is found, and with kTimeout if the transfer stalls. The node then continues
  // with the jobs that it still has. See docs/operations/daemon.md.
  Result<std::uint64_t> hand_over(const HandOverOptions& options = {});

  // For a program with its own event loop (epoll, Asio, Qt). Returns a file descriptor that is
  // readable while callbacks are due. From then on, callbacks run only inside run_ready(), close()
  // and the destructors of the node and its consumers, so call this before you register any. In
  // this mode, a handler cannot wait for a job that its own node would have to run (kInvalid).
  // The node owns the descriptor until its destruction, so do not read or close the descriptor.
  Result<int> descriptor();

  // Runs the due callbacks on the calling thread: about 5 ms of events per registration, and one
  // job per consumer slot. If more work is due, the descriptor becomes readable again. Inside a
  // callback, as in a nested event loop, the call runs nothing.
  void run_ready();
  void stop();  // Makes run() return, now and in later calls. Never blocks.
  // Blocks until stop(), close(), SIGINT or SIGTERM. kForbidden: the node has stopped, because its
  // credential has been revoked. [no callback]
  Result<void> run();

  const NodeId& id() const;
  const std::string& name() const;
  // The endpoint that the node had at start-up. members() reports the current endpoint.
  const std::string& endpoint() const;

  // Blocks until this node knows every member that its seeds know, and the registrations of those
  // members. A node that looks for others by beacon waits for 0.5 s if nobody answers.
  Result<void> wait_ready(Millis timeout = Millis{5000});

  // Calls `callback` for the events at `topic` and below it, or that match a wildcard pattern. The
  // most specific registration in the cluster claims an event, and registrations on parent topics
  // do not receive it unless they are sinks. See docs/guides/events.md. Keep the returned
  // Registration, because its destructor unregisters. OnOptions::durable makes the call block.
  Result<Registration> on(std::string topic, std::function<void(const Event&)> callback,
                          OnOptions options = {});

  // Like on(), but also receives the events that others claim, and never claims an event. A
  // subscription counts in Published::destinations, match_count() and wait_listener().
  // OnOptions::sink has no effect.
  Result<Registration> subscribe(std::string topic, std::function<void(const Event&)> callback,
                                 OnOptions options = {});

  // A coroutine cannot be a callback, because it would never run. Read a Subscription with
  // asio::async_next() instead.
  template <ReturnsAwaitable<const Event&> Coroutine>
  Result<Registration> on(std::string topic, Coroutine never_awaited,
                          OnOptions options = {}) = delete;
  template <ReturnsAwaitable<const Event&> Coroutine>
  Result<Registration> subscribe(std::string topic, Coroutine never_awaited,
                                 OnOptions options = {}) = delete;

  // Subscribes without a callback: you read the events with Subscription::next(). The buffer holds
  // up to 16 MiB (limits::kClientEventBytes) and up to OnOptions::queue events. OnOptions::overflow
  // decides which events a full buffer drops. OnOptions::durable is not allowed.
  Result<Subscription> subscribe(std::string topic, OnOptions options = {});

  // Offers a filter function that registrations on any node can name in OnOptions::evaluator.
  // `code` runs inside this node's publish() and request(), on the caller's thread, where the
  // event's `id` and `seq` are still 0. The offer lasts until the node closes or `name` is offered
  // again. See docs/reference/selectors.md.
  Result<void> offer_evaluator(const std::string& name, EvaluatorCode code);

  // Starts a worker that calls `handler` for the jobs whose topic matches `topics`, which is a
  // topic or a wildcard pattern. A job can run more than once, so make the handler idempotent. Keep
  // the returned Consumer, because its destructor stops the worker. Fails with kFull if the node
  // has 1,024 consumers (limits::kConsumers). See docs/guides/jobs.md.
  Result<Consumer> consume(std::string topics, std::function<JobOutcome(RunningJob&)> handler,
                           ConsumerOptions options = {});

  // Publishes a best-effort event with a payload of up to 64 MiB. kForbidden: `topic` is in `$sys`.
  //
  // If a destination's buffer is full, the call blocks for up to `timeout` (1 s by default), but
  // only if the destination can be expected to have room by then. Otherwise the event is dropped
  // for that destination and counted in Published::dropped. With kForever nothing is dropped,
  // however slow or stalled a member is. Everything else that this node sends to that member then
  // waits too, replies included. So do not use kForever in a callback, or if the receivers send
  // requests back to this node.
  //
  // The events that one node publishes on one topic arrive in order. Events on other topics may
  // overtake an event whose payload is larger than 256 KiB.
  Result<Published> publish(std::string_view topic, const ParamSet& params = {},
                            BytesView payload = {}, Millis timeout = kPublishTimeout,
                            const PublishOptions& options = {});
  // Like publish(), but never blocks. The event is dropped for each destination without room.
  Result<Published> try_publish(std::string_view topic, const ParamSet& params = {},
                                BytesView payload = {}, const PublishOptions& options = {});

  // Returns a buffer of up to 64 MiB for you to fill. The buffer is in shared memory if that is
  // possible and worthwhile, and in ordinary memory otherwise. Never waits for room.
  Result<Loan> loan(std::size_t size);
  // Like publish(), but subscribers on this machine read the loan's buffer itself. With a `timeout`
  // of 0, the call never blocks.
  Result<Published> publish_loan(std::string_view topic, const ParamSet& params, Loan payload,
                                 Millis timeout = kPublishTimeout,
                                 const PublishOptions& options = {});

  // Publishes a durable event. Blocks until the event is stored for every durable registration that
  // matches. Other registrations then receive it as from try_publish(). kNotFound: no durable
  // registration matches (see DurableEvent::require). kFull: the disk or a backlog is full.
  // kOutcomeUnknown: publish again with the ID from the error message.
  Result<Stored> publish_durable(const DurableEvent& event, Millis timeout = Millis{30000});

  // Like publish_durable(), but passes the result to `done`. Blocks and calls `done` in the same
  // way as Jobs::add_async(). A node with a store keeps the order of the calls.
  Result<void> publish_durable_async(const DurableEvent& event,
                                     std::function<void(Result<Stored>)> done);
  // The form of publish_durable() that never blocks.
  Result<void> try_publish_durable(const DurableEvent& event, Completion<Stored> done,
                                   Millis timeout = Millis{30000});
  // Begins a transaction of durable events and jobs. kInvalid: this thread already has one open.
  Result<Transaction> transaction();

  // Publishes an event and blocks until the first callback answers it with Event::reply(). A
  // callback may send a request, but its own registration cannot answer while it waits.
  // - kNotFound, without waiting for `timeout`: no registration matches, or no callback replied.
  //   A node that has just started first learns the cluster.
  // - kRequestFailed: no callback replied, and at least one threw an exception.
  // - kFull: 16,384 requests (limits::kOpenRequests) are open, or no destination has room.
  // - kTimeout: no reply arrived in time.
  Result<Reply> request(std::string_view topic, const ParamSet& params = {}, BytesView payload = {},
                        Millis timeout = Millis{5000}, const PublishOptions& options = {});
  // The form of request() that never blocks. The arguments need not outlive the call.
  Result<void> request_async(std::string_view topic, const ParamSet& params, BytesView payload,
                             Completion<Reply> done, Millis timeout = Millis{5000},
                             std::stop_token stop = {}, const PublishOptions& options = {});

  // Like request(), but collects replies until every receiver has answered or `timeout` has passed.
  // A timeout is an error only if the request was not sent, because a node that has just started
  // has found no receiver. A callback that threw yields a Reply with `error` set.
  Result<std::vector<Reply>> request_all(std::string_view topic, const ParamSet& params = {},
                                         BytesView payload = {}, Millis timeout = Millis{5000},
                                         const PublishOptions& options = {});
  // Returns the number of nodes that may receive an event on `topic`, this node included.
  std::size_t match_count(std::string_view topic) const;

  // Blocks until a listener at `topic` accepts events. Call it before the first publish(), because a
  // new registration needs a moment to reach the other nodes. Within `timeout`, the call then waits
  // for up to 1 s until this node knows the cluster and the other listeners accept events too.
  // - kTimeout: no listener accepts events.
  Result<void> wait_listener(std::string_view topic, Millis timeout = Millis{5000}) const;
  std::vector<RegistrationInfo> registrations() const;  // This node's registrations, sorted by ID.
  // Returns the known members of the cluster: this node, the others, and recently departed nodes.
  std::vector<Member> members() const;

  // Returns the counters and gauges of the member with the name or ID `node`, sorted by name. An
  // empty `node` means this node. See docs/reference/metrics.md.
  // - kNotFound: no member has this name or ID.
  // - kInvalid: several running members have this name.
  // - kUnreachable: the member is offline.
  Result<std::vector<Metric>> metrics(std::string_view node = {},
                                      Millis timeout = Millis{5000}) const;
  Jobs& jobs();
  Queues queues() const;
  Schedules schedules() const;
  Replicas replicas() const;
  Outbox outbox() const;
  Settings& settings();

 private:
  friend Result<Node> runtime::open_node(NodeOptions options, runtime::InternalOptions internal);
  friend const runtime::Setup& runtime::setup_of(const Node& node);
  friend bool runtime::in_callback(const Node& node);
  friend std::shared_ptr<CallTarget> runtime::target_of(const Node& node);
  friend runtime::EventAccess;
  friend std::vector<std::string> runtime::abandoned_jobs(const Node& node);
  friend void runtime::count(const Node& node, const MetricList& increments);
  explicit Node(std::shared_ptr<runtime::Runtime> runtime);
  Result<Registration> add(const Result<Wanted>& wanted, std::function<void(const Event&)> callback,
                           OnOptions options, const std::shared_ptr<EventQueue>& buffer = {});
  std::shared_ptr<runtime::Runtime> runtime_;
  std::unique_ptr<Jobs> jobs_;
  std::unique_ptr<Settings> settings_;
};

}  // namespace headrace
