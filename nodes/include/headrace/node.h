// A node: a program's membership in a Headrace cluster. Events, durable jobs, members.
//
// Threads:  any call from any thread, callbacks included, unless marked [no callback].
// Blocking: only open, close, run and calls with a `timeout` wait; closing the node ends a wait
// with kClosed. Callbacks run on threads of the node with no lock held: for one Registration one at
// a time and in order, for one Consumer up to `parallel` at once. One that takes long, or waits,
// holds up no other work of the node, as long as no more than limits::kStandIns event callbacks take
// long at once. What they throw is caught: counted and noted for an event, a
// failed attempt for a job. What they hold may call the node, too, as it ends. A process that one
// forks off ends when it returns from the callback, as by _exit(0).
// Handles move, don't copy, and may outlive the Node (their calls then return kClosed). Nothing
// throws. kOutcomeUnknown: stored or not, nobody knows; repeat with the id in the error, and it is
// the same job.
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
#include "headrace/outbox.h"
#include "headrace/queues.h"
#include "headrace/schedules.h"
#include "headrace/settings.h"
#include "headrace/subscription.h"
#include "headrace/version.h"

namespace headrace {

class Node;
struct NodeOptions;

namespace runtime {
class Runtime;  // the threads behind a Node
struct InternalOptions;
Result<Node> open_node(NodeOptions options, InternalOptions internal);
bool in_callback(const Node& node);
}  // namespace runtime

enum class NoteLevel : std::uint8_t {
  kInformation,  // whom it has met
  kWarning,      // two nodes of one name, a store that failed, a callback that threw
};

// What a node has to say to whoever runs its program.
struct NodeNote {
  NoteLevel level = NoteLevel::kWarning;
  std::string node{};  // its name; empty if it has none yet
  std::string text{};
};

struct NodeOptions {
  std::string name{};  // for people; empty: two words made from the id
  // Empty: no store; durable calls go to `owner`. `~` or `$HOME` at its beginning: the user's home.
  std::filesystem::path data{};
  std::string listen{};  // empty: loopback, a free port; tcp://eth0:7420 names an interface
  std::vector<std::string> join{};  // endpoints of nodes to join through
  std::string owner{};              // endpoint; empty: the first seed that has a store
  std::string cluster{"default"};   // nodes of another cluster are not heard
  std::map<std::string, std::string> tags{};
  bool insecure = false;  // needed to listen off loopback
  // Nodes of one cluster find each other by a beacon: those of one user on this machine, or with
  // `lan` those of the network, on all of whose interfaces such a node listens.
  bool lan = false;
  bool beacon = true;
  // UDP; the same in all of them. 0: $HEADRACE_BEACON, a port or `off`, else 7420.
  std::uint16_t beacon_port = 0;
  // Jobs that have ended stay in the store with their results, for result(), get() and find(): those
  // that succeeded for so long, and no more of them than the newest `keep_results_count`; the others
  // for a week, or as long as those if that is longer.
  Millis keep_results = std::chrono::hours{24};
  std::uint64_t keep_results_count = 250'000;
  // Takes what the node has to say, from before open() returns until it has closed: on a thread of the
  // node, one note at a time and in order. It is a callback like others: it may take long, call the
  // node and throw. At most 256 wait for it, and as many come in a second; how many more there were is
  // a note, too. What it has not taken when close() returns, and what comes later, goes to standard
  // error, and so does everything if this is empty: of kInformation only with HEADRACE_LOG in the
  // environment. In a forked child it is never called.
  std::function<void(const NodeNote&)> note{};
  unsigned parallel =
      0;  // handlers of jobs that run at once, of all its consumers together; 0: no limit
  bool moved = false;  // `data` was moved or restored, and no copy of it runs: it need not be held
};

struct HandOverOptions {
  std::string
      to{};  // a node's name or id; empty: of those with a store, the one that has run longest
  bool retire = false;    // it never comes back, and its data directory opens no more
  Millis drain{5000};     // for so long its jobs run on; then they are taken back, uncharged
  Millis timeout{40000};  // after that, while no job leaves
};

class Node {
 public:
  // Opens store, sockets and threads; joins in the background. kInUse, kStore, kInvalid,
  // kForbidden.
  static Result<Node> open(NodeOptions options = {});
  ~Node();  // close(0), then waits for all callbacks, as they may use what ends with it
  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;

  // Tells handlers to stop, lets callbacks end within `drain`, hands back the jobs of the rest,
  // flushes, leaves. Its last events get to all who take them, which may need some seconds more if they
  // are many. kTimeout: it is closed, and the callbacks that the error names still run; what
  // they return is lost. Another close() waits for them, too. [no callback]: of this node.
  Result<void> close(Millis drain = Millis{5000});
  // Before close(): gives all its unfinished jobs, and the queues whose home it is, to another node, and tells how many
  // jobs have left. kUnreachable, kTimeout: the rest is still here, and goes on. docs/guides/cluster-queues.md.
  Result<std::uint64_t> hand_over(const HandOverOptions& options = {});
  // For a program with a loop of its own (epoll, asio, Qt): a descriptor that is readable while
  // callbacks are due. From then on they run in run_ready() alone, so ask before there are any. A
  // handler can't wait there for a job that its own node would have to run. kClosed.
  Result<int> descriptor();
  // Runs the callbacks that are due, and returns: those of one topic for some 5 ms, one job for each
  // slot; then others have their turn, and the descriptor is readable again.
  void run_ready();
  void stop();         // ends run(); never waits
  Result<void> run();  // until stop(), SIGINT or SIGTERM. [no callback]

  const NodeId& id() const;
  const std::string& name() const;
  const std::string& endpoint() const;  // as it was at the start; members() tells where it is now
  // Until it knows every member that its seeds know, with what they registered. [no callback]
  Result<void> wait_ready(Millis timeout = Millis{5000});

  Result<Registration> on(std::string topic, std::function<void(const Event&)> callback,
                          OnOptions options = {});
  // Every event at a topic or pattern and below it, whoever else gets it, and nothing is taken from
  // anybody: other than those of on(), these don't count where it is decided who gets an event. They
  // do in `destinations`, match_count() and wait_listener(). `sink` says nothing here.
  Result<Registration> subscribe(std::string topic, std::function<void(const Event&)> callback,
                                 OnOptions options = {});
  // The same events, to be taken one by one. At most limits::kClientEventBytes wait, and `queue` of
  // them; what is lost then, `overflow` says.
  Result<Subscription> subscribe(std::string topic, OnOptions options = {});
  // Until the node closes, or the name is offered again. It runs in publish() and request(), on the caller's thread, for
  // the registrations anywhere that name it; `id` and `seq` of the event are 0 there. kInvalid, kClosed.
  Result<void> offer_evaluator(const std::string& name, EvaluatorCode code);
  Result<Consumer> consume(std::string topics, std::function<JobOutcome(RunningJob&)> handler,
                           ConsumerOptions options = {});
  // Waits up to `timeout` for destinations without room that can be expected to have some by then; one
  // that can't is dropped and counted. kForever drops nothing, however slow a member is, or how long it
  // stands still; what else this node has for that one waits meanwhile, answers included, so it is not
  // for callbacks, nor for receivers that ask back. A payload has at most 64 MiB. Events of one topic arrive in the order in which this
  // node published them; those of other topics may pass one whose payload is above 256 KiB.
  Result<Published> publish(std::string_view topic, const ParamSet& params = {},
                            BytesView payload = {}, Millis timeout = kPublishTimeout,
                            const PublishOptions& options = {});
  Result<Published> try_publish(std::string_view topic, const ParamSet& params = {},
                                BytesView payload = {}, const PublishOptions& options = {});
  // Returns when it is stored for each durable registration that it is for. Plain ones get it then, as by try_publish().
  Result<Stored> publish_durable(const DurableEvent& event, Millis timeout = Millis{30000});
  // As Jobs::add_async(). At a node with a store they keep the order of the calls. [no callback]
  Result<void> publish_durable_async(const DurableEvent& event,
                                     std::function<void(Result<Stored>)> done);
  Result<Transaction> transaction();
  // Publishes an event, and waits for the first answer that a callback gives with Event::reply().
  // kNotFound, at once: nobody is registered there, or nobody replies. kRequestFailed: those who
  // got it failed. kTimeout; kFull: limits::kOpenRequests are open, or nobody has room. From a
  // callback too, but one that asks its own registration waits in vain.
  Result<Reply> request(std::string_view topic, const ParamSet& params = {}, BytesView payload = {},
                        Millis timeout = Millis{5000}, const PublishOptions& options = {});
  // All answers, until everybody has answered or the time is over, which is no error.
  Result<std::vector<Reply>> request_all(std::string_view topic, const ParamSet& params = {},
                                         BytesView payload = {}, Millis timeout = Millis{5000},
                                         const PublishOptions& options = {});
  std::size_t match_count(std::string_view topic) const;  // nodes that an event there may go to
  // Until there is one: registrations need a moment to be known to others. kTimeout, kInvalid.
  Result<void> wait_listener(std::string_view topic, Millis timeout = Millis{5000}) const;
  std::vector<RegistrationInfo> registrations() const;  // this node's, by id
  std::vector<Member> members() const;
  Jobs& jobs();
  Queues queues() const;
  Schedules schedules() const;
  Outbox outbox() const;
  Settings& settings();

 private:
  friend Result<Node> runtime::open_node(NodeOptions options, runtime::InternalOptions internal);
  friend bool runtime::in_callback(const Node& node);
  explicit Node(std::shared_ptr<runtime::Runtime> runtime);
  Result<Registration> add(const Result<Wanted>& wanted, std::function<void(const Event&)> callback,
                           OnOptions options);
  std::shared_ptr<runtime::Runtime> runtime_;
  std::unique_ptr<Jobs> jobs_;
  std::unique_ptr<Settings> settings_;
};

}  // namespace headrace
