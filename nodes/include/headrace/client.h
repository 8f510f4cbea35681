// Client: uses a running node from outside. A client does not join the cluster, listen on a port or
// store anything, so it suits short scripts and command-line tools. See docs/concepts.md.
//
// - Threads: you may call any function from any thread. The client has one thread of its own, which
//   talks to the node and runs the callbacks of add_async().
// - Blocking: connect() and every function with a `timeout` block for up to that time. A call that
//   needs an answer from the node allows at least 1 s for it.
// - Retries: an unanswered call is sent again every second, even across a restart of the node.
//   Subscriptions are renewed too. The client gives each job an ID, so a retry cannot create a
//   second job. A best-effort event or a request is never sent again, nor is a call in transit.
// - Failover: with several endpoints, the client uses the first node that leads to a replica set,
//   or else the first node that answers. It moves to another node when the connection breaks, when
//   the node is silent for 2 to 3 s, or when calls stay unanswered. An unanswered add or other
//   change is sent again there only if both nodes use the same owner node, such as a replica set.
//   Otherwise it fails with kOutcomeUnknown. A client that has used a set sends no job to a single
//   disk until the set is dissolved.
// - Errors: functions return a Result and do not throw. Besides the node's own errors, expect
//   kUnreachable (the node cannot be reached), kTimeout (it did not answer), kClosed (the Client
//   was destroyed) and kOutcomeUnknown (the add, publish or change may have happened). After
//   kOutcomeUnknown, add a job again with the ID from the error message.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/event_queue.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/kept_registration.h"
#include "headrace/node.h"
#include "headrace/params.h"
#include "headrace/time.h"

namespace headrace {

class Client;
class ClientSubscription;
class Deadline;
struct ClientOptions;

// These declarations are internal. The Python binding uses the functions.
namespace client {
class Connection;
Result<Client> connect_on_demand(const ClientOptions& options);
const std::shared_ptr<Connection>& connection_of(const Client& client);
Subscription to_shared(ClientSubscription subscription);
Result<ClientSubscription> listen(Client& client, std::string topic, const OnOptions& options, bool claims, Deadline deadline);
}  // namespace client

// The endpoint on which `headrace node` listens by default.
inline constexpr std::string_view kDefaultEndpoint = "tcp://127.0.0.1:7420";
// Stands for kDefaultEndpoint, but refuses a plain node that belongs to another ordinary user.
inline constexpr std::string_view kOwnEndpoint = "tcp://127.0.0.1:7420/own";
// Pass this endpoint to use the endpoints that `headrace pair` has saved, or else kOwnEndpoint.
inline constexpr std::string_view kUnnamedEndpoint = "tcp://127.0.0.1:7420/";

struct ClientOptions {  // How a Client finds its node and connects.
  std::string endpoint{kOwnEndpoint};      // The node's endpoint, or a comma-separated list.
  std::string cluster{};                   // The required cluster. Empty: that of the first node.
  Millis timeout{5000};                    // How long connect() waits for the node's first answer.
  // The path or the text of a credential. Empty: $HEADRACE_CREDENTIAL, or else the credential that
  // `headrace pair` has stored, if there is one. See docs/operations/security.md.
  std::string credential{};
  // A client with a credential accepts a node that listens in plain text only with one of these two
  // options. $HEADRACE_MIGRATE=1 sets `migrate`. If the credential is not named, the client also
  // accepts such a node of this machine that belongs to the same user, to root or to a system user.
  bool migrate = false;
  bool insecure = false;
  // Further nodes of the same cluster, which the client uses while `endpoint` does not answer.
  std::vector<std::string> fallbacks{};
  // The name or ID of the replica set or node that must store the client's jobs, durable events and
  // schedules. If no endpoint leads there, these calls fail with kUnreachable. Empty: any owner.
  std::string owner{};
  // Whether connect() may take up to 30 s longer than `timeout` if the node answers, but is busy or
  // far away. Empty: only if `timeout` has its default value.
  std::optional<bool> extend_timeout{};
};

// How a node listens. A worker uses these values to listen like the node that it joins.
struct Listening {
  // "*" or a numeric address.
  std::string host{};
  bool lan = false;                // The node's NodeOptions::lan.
  std::string security = "plain";  // As Member::security.
  // The numeric IDs of the users that a plain node admits, including the node's own user.
  std::vector<std::uint32_t> admitted_users{};
};

// Receives events from its creation until its destruction. It may outlive the Client.
class [[nodiscard]] ClientSubscription {
 public:
  ClientSubscription(std::weak_ptr<client::Connection> connection, std::uint64_t number,
                     std::shared_ptr<client::EventQueue> queue)
      : connection_(std::move(connection)), number_(number), queue_(std::move(queue)) {}
  ~ClientSubscription();
  ClientSubscription(ClientSubscription&&) noexcept = default;
  ClientSubscription& operator=(ClientSubscription&&) = delete;

  // Blocks until an event arrives, and returns it. Events keep their publisher's order. Returns
  // std::nullopt after `timeout`. kClosed: the Client is gone and the buffer is empty.
  Result<std::optional<ClientEvent>> next(Millis timeout) { return queue_->next(timeout); }

  // The number of events that were lost on their way or in a full buffer. The buffer holds up to
  // 16 MiB (limits::kClientEventBytes) and up to OnOptions::queue events.
  std::uint64_t dropped() const { return queue_->dropped(); }
  // The buffer, for a reader that must not block.
  const std::shared_ptr<EventQueue>& buffer() const { return queue_; }

 private:
  friend Subscription client::to_shared(ClientSubscription subscription);
  std::weak_ptr<client::Connection> connection_;
  std::uint64_t number_;
  std::shared_ptr<client::EventQueue> queue_;
};

class Client {
 public:
  // Connects to a node. kInvalid: the endpoint is malformed. kUnreachable: no node answered in
  // time. kForbidden: the node belongs to another cluster than ClientOptions::cluster.
  static Result<Client> connect(ClientOptions options = {});
  ~Client();  // Calls in progress fail with kClosed or kOutcomeUnknown.
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;

  // The node's ID, name and cluster, as the node reported them during connect().
  const NodeId& node() const;
  const std::string& node_name() const;
  const std::string& cluster() const;
  // How the node listens, as the node reported it during connect().
  Listening listening() const;

  // Adds (enqueues) a job, like Jobs::add(). Blocks until the job is stored at `spec.level`.
  Result<JobId> add(JobSpec spec, Millis timeout = Millis{30000});

  // Sends a job to the node and returns. `done` runs on the client's thread when the job is stored
  // or the add has failed. `done` must not block or throw. The call blocks only while
  // 16,384 calls (limits::kClientCalls) or 64 MiB are unanswered, and fails with kFull if that
  // lasts for `timeout`. Inside such a `done` callback, it fails at once instead.
  Result<void> add_async(JobSpec spec, std::function<void(Result<JobId>)> done,
                         Millis timeout = Millis{30000});
  // One entry in the result of add_many().
  struct AddedJob {
    JobId id;
    bool existed = false;  // See JobHandle::existed().
  };

  // Adds all jobs or none. kInvalid: there are more than 100,000 jobs, or they exceed 64 MiB.
  Result<std::vector<AddedJob>> add_many(std::vector<JobSpec> specs, Millis timeout = Millis{30000});
  // Like Jobs::add_workflow(). The entry describes the root.
  Result<AddedJob> add_workflow(Workflow workflow, Millis timeout = Millis{30000});

  // These calls never block, by the rules in headrace/node.h. Their `done` callbacks run one at a
  // time on a second thread of the client, and may block. The limit is that of add_async().
  Result<void> try_add(JobSpec spec, Completion<JobHandle> done, Millis timeout = Millis{30000});
  Result<void> try_add_many(std::vector<JobSpec> specs, Completion<std::vector<JobHandle>> done,
                            Millis timeout = Millis{30000});
  Result<void> try_add_workflow(Workflow workflow, Completion<JobHandle> done,
                                Millis timeout = Millis{30000});
  Result<void> try_publish_durable(const DurableEvent& event, Completion<Stored> done,
                                   Millis timeout = Millis{30000});
  Result<void> request_async(std::string_view topic, const ParamSet& params, BytesView payload,
                             Completion<Reply> done, Millis timeout = Millis{5000},
                             std::stop_token stop = {}, const PublishOptions& options = {});
  // Returns a handle without asking the node. So the handle's calls fail with kNotFound if the job
  // does not exist, and its level() is kMemory, which promises nothing.
  JobHandle handle(JobId id) const;

  // The objects that these four functions return work for as long as the Client exists.
  JobControl jobs() const;
  Queues queues() const;
  Schedules schedules() const;
  Replicas replicas() const;
  Outbox outbox() const;
  // Returns the current state of a job, like Jobs::get().
  Result<JobInfo> get(JobId id, Millis timeout = Millis{5000});
  // Returns the jobs that match `filter`, oldest first by default, like Jobs::find().
  Result<std::vector<JobInfo>> find(JobFilter filter = {}, Millis timeout = Millis{5000});

  // Blocks until the job has reached any final state, and returns it. Without a `timeout` the call
  // waits indefinitely, even while the node is offline.
  Result<JobInfo> wait(JobId id, std::optional<Millis> timeout = {});

  // Like Node::publish(). `timeout` limits the wait for slow destinations. The node has another 5 s
  // to answer. PublishOptions::local is not allowed.
  Result<Published> publish(std::string_view topic, const ParamSet& params = {},
                            BytesView payload = {}, Millis timeout = Millis{1000},
                            const PublishOptions& options = {});
  // Like Node::publish_durable() and Node::transaction(). The node stores the events and jobs.
  Result<Stored> publish_durable(const DurableEvent& event, Millis timeout = Millis{30000});
  Result<Transaction> transaction();
  // Like Node::request() and Node::request_all().
  Result<Reply> request(std::string_view topic, const ParamSet& params = {}, BytesView payload = {},
                        Millis timeout = Millis{5000}, const PublishOptions& options = {});
  Result<std::vector<Reply>> request_all(std::string_view topic, const ParamSet& params = {},
                                         BytesView payload = {}, Millis timeout = Millis{5000},
                                         const PublishOptions& options = {});

  // subscribe() receives the same events as Node::subscribe(). on() claims events from less
  // specific registrations, like Node::on(). `topic` may be a wildcard pattern. Both block until
  // the node has made the registration. A client cannot use the options `durable` (kNoStore) and
  // `evaluate` (kInvalid). `evaluator` is refused for a limited credential (kForbidden).
  Result<ClientSubscription> subscribe(std::string topic, OnOptions options = {},
                                       Millis timeout = Millis{5000});
  Result<ClientSubscription> on(std::string topic, OnOptions options = {},
                                Millis timeout = Millis{5000});
  // Returns the members of the cluster that the node knows, like Node::members().
  Result<std::vector<Member>> members(Millis timeout = Millis{5000});
  // Returns the node's registrations, including those of its clients, like Node::registrations().
  Result<std::vector<RegistrationInfo>> registrations(Millis timeout = Millis{5000});
  // Like Node::metrics(). An empty `node` means the node that the client is connected to.
  Result<std::vector<Metric>> metrics(std::string_view node = {}, Millis timeout = Millis{5000});

  // Passes revocations that the cluster's authority has signed to the node, which tells all
  // members. Blocks until the node has cut the revoked credentials off. A repeated call has no
  // effect. kForbidden: a revocation is from another authority. kFull: 512 credentials
  // (limits::kRevocations) have been revoked. After these two errors the node still keeps the other
  // revocations of the list. kInvalid: the node has no credential, or the list is malformed.
  Result<void> revoke(std::vector<Bytes> revocations, Millis timeout = Millis{10000});

  // Stores a registration in a daemon, which runs the registration's action for each event. Blocks
  // until the registration is on the daemon's disk, and returns its number. These three functions
  // fail with kForbidden if the node is not a daemon. See docs/operations/daemon.md.
  Result<std::uint64_t> keep_registration(wire::RegistrationText text,
                                          Millis timeout = Millis{10000});
  // Removes a stored registration. kNotFound: no registration has this number.
  Result<void> remove_registration(std::uint64_t number, Millis timeout = Millis{10000});
  Result<std::vector<wire::KeptRegistration>> kept_registrations(Millis timeout = Millis{5000});

  // Returns the cluster settings. The object works for as long as the Client exists.
  Settings settings() const;
  // Shorthands for set(), remove(), entry() and list() of settings().
  Result<void> set_setting(std::string name, const Value& value, Millis timeout = Millis{30000});
  Result<void> remove_setting(std::string name, Millis timeout = Millis{30000});
  Result<Setting> get_setting(std::string name, Millis timeout = Millis{5000});
  Result<std::vector<Setting>> list_settings(std::string prefix = {},
                                             Millis timeout = Millis{5000});

 private:
  friend Result<Client> client::connect_on_demand(const ClientOptions& options);
  friend const std::shared_ptr<client::Connection>& client::connection_of(const Client& client);
  explicit Client(std::shared_ptr<client::Connection> connection);
  std::shared_ptr<client::Connection> connection_;
};

// Completes `options` for a worker that joins the running node at `endpoint`. Pass the result to
// Node::open(). The function asks that node, so it blocks and fails as Client::connect() does.
// `endpoint` may be a comma-separated list. The worker then follows the node that a client would
// use, and joins through all of them.
//
// The worker joins the node's cluster and listens as the node does: on loopback, on one address or
// on all interfaces, and securely or in plain text. It migrates if the node does, and admits the
// same users. Options that you have set take precedence. With a credential, or with your own
// `listen` or `lan`, the worker listens on the network in plain text only if you set `insecure`.
// A worker on the node's machine takes the node's host and tags. On another machine, the worker's
// host is that machine's name. See docs/operations/hosts.md.
// A leaf gets no address. A credential with the role worker sets `leaf`.
// kInvalid: the node could not connect to a worker with your `insecure` or `credential`, or a leaf
// has an option for listening.
Result<NodeOptions> options_to_join(std::string endpoint, NodeOptions options = {});

}  // namespace headrace
