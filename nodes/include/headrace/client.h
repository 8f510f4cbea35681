// A client: uses a node from outside, without joining the cluster, binding a port or storing
// anything. For short scripts and for the command line.
//
// Threads:  any call from any thread; one thread of the client's own talks to the node and runs the
//   callbacks of add_async, which must not wait for anything.
// Blocking: connect and calls with a `timeout`, up to that time; add_async waits for a place among
//   at most limits::kClientCalls.
// A call that stays unanswered is repeated each second, over a restart of the node too; so are
//   subscriptions. An add carries an id made here: a repeat is the same job. A publish is never
//   repeated.
// Fails with kUnreachable if the node cannot be reached, kTimeout if it did not answer,
//   kOutcomeUnknown if it may have added (repeat with the id in the error: the same job) or
//   published, kClosed once the Client is gone, and with whatever the node answers. Nothing throws.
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

namespace client {
class Connection;
}  // namespace client

inline constexpr std::string_view kDefaultEndpoint = "tcp://127.0.0.1:7420";

struct ClientOptions {
  std::string endpoint{kDefaultEndpoint};  // of the node
  std::string cluster{};                   // empty: whichever the node is of
  Millis timeout{5000};                    // for the node's first answer
};

// Events from its start to its end. May outlive the Client.
class [[nodiscard]] ClientSubscription {
 public:
  ClientSubscription(std::weak_ptr<client::Connection> connection, std::uint64_t number,
                     std::shared_ptr<client::EventQueue> queue)
      : connection_(std::move(connection)), number_(number), queue_(std::move(queue)) {}
  ~ClientSubscription();
  ClientSubscription(ClientSubscription&&) noexcept = default;
  ClientSubscription& operator=(ClientSubscription&&) = delete;

  // The next event, in each publisher's order; none when the time is over.
  Result<std::optional<ClientEvent>> next(Millis timeout) { return queue_->next(timeout); }
  // Events that came while limits::kClientEventBytes were waiting to be taken.
  std::uint64_t dropped() const { return queue_->dropped(); }

 private:
  std::weak_ptr<client::Connection> connection_;
  std::uint64_t number_;
  std::shared_ptr<client::EventQueue> queue_;
};

class Client {
 public:
  // kInvalid for an endpoint that is none; kUnreachable; kForbidden if the node is of another
  // cluster.
  static Result<Client> connect(ClientOptions options = {});
  ~Client();  // calls under way end
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;

  // The node, as it said at connect.
  const NodeId& node() const;
  const std::string& node_name() const;
  const std::string& cluster() const;

  // Returns when the job is stored at spec.level.
  Result<JobId> add(JobSpec spec, Millis timeout = Millis{30000});
  // Returns as soon as the add is on its way; `done` runs when it is stored, or has failed.
  Result<void> add_async(JobSpec spec, std::function<void(Result<JobId>)> done,
                         Millis timeout = Millis{30000});
  // All or none, as far as they fit one message: 2 MiB, beside eight payloads above 256 KiB.
  struct AddedJob {
    JobId id;
    bool existed = false;  // as JobHandle::existed()
  };
  Result<std::vector<AddedJob>> add_many(std::vector<JobSpec> specs, Millis timeout = Millis{30000});
  JobControl jobs() const;  // these four live as long as the client
  Queues queues() const;
  Schedules schedules() const;
  Outbox outbox() const;
  Result<JobInfo> get(JobId id, Millis timeout = Millis{5000});
  // Oldest first.
  Result<std::vector<JobInfo>> find(JobFilter filter = {}, Millis timeout = Millis{5000});
  // The job when it has ended, however. No timeout: for ever, whatever becomes of the node.
  Result<JobInfo> wait(JobId id, std::optional<Millis> timeout = {});

  // `timeout` bounds the wait for room at destinations that are moving, as Node::publish does; the
  // node itself is given five seconds more.
  Result<Published> publish(std::string_view topic, const ParamSet& params = {},
                            BytesView payload = {}, Millis timeout = Millis{1000},
                            const PublishOptions& options = {});
  // As those of Node; the node stores them.
  Result<Stored> publish_durable(const DurableEvent& event, Millis timeout = Millis{30000});
  Result<Transaction> transaction();
  // As Node::request and request_all do.
  Result<Reply> request(std::string_view topic, const ParamSet& params = {}, BytesView payload = {},
                        Millis timeout = Millis{5000}, const PublishOptions& options = {});
  Result<std::vector<Reply>> request_all(std::string_view topic, const ParamSet& params = {},
                                         BytesView payload = {}, Millis timeout = Millis{5000},
                                         const PublishOptions& options = {});
  // The events of Node::subscribe, and those of Node::on, which are taken from registrations at less
  // specific topics. `topic` may be a pattern. Returns when the node has registered it.
  Result<ClientSubscription> subscribe(std::string topic, OnOptions options = {},
                                       Millis timeout = Millis{5000});
  Result<ClientSubscription> on(std::string topic, OnOptions options = {},
                                Millis timeout = Millis{5000});
  Result<std::vector<Member>> members(Millis timeout = Millis{5000});
  // The node's own, as Node::registrations(): those of its clients too.
  Result<std::vector<RegistrationInfo>> registrations(Millis timeout = Millis{5000});

  // Registrations that the node keeps, with an action of its own for each event; it must be a
  // daemon (kForbidden). Returns its number, when it is on the daemon's disk.
  Result<std::uint64_t> keep_registration(wire::RegistrationText text,
                                          Millis timeout = Millis{10000});
  Result<void> remove_registration(std::uint64_t number, Millis timeout = Millis{10000});
  Result<std::vector<wire::KeptRegistration>> kept_registrations(Millis timeout = Millis{5000});

  Settings settings() const;  // as Node::settings(); lives as long as the client
  // The same.
  Result<void> set_setting(std::string name, const Value& value, Millis timeout = Millis{30000});
  Result<void> remove_setting(std::string name, Millis timeout = Millis{30000});
  Result<Setting> get_setting(std::string name, Millis timeout = Millis{5000});
  Result<std::vector<Setting>> list_settings(std::string prefix = {},
                                             Millis timeout = Millis{5000});

 private:
  explicit Client(std::shared_ptr<client::Connection> connection);
  Result<ClientSubscription> hear(Result<Wanted> wanted, const OnOptions& options,
                                  Millis timeout);
  std::shared_ptr<client::Connection> connection_;
};

}  // namespace headrace
