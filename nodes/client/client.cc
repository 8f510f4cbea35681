#include "headrace/client.h"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "core/base/deadline.h"
#include "core/event/registration/registration.h"
#include "core/settings/settings_table.h"
#include "headrace/limits/security.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/control/job_failure.h"
#include "nodes/control/metrics.h"
#include "nodes/control/on_options.h"
#include "nodes/control/transaction.h"
#include "nodes/control/try_calls.h"
#include "nodes/trust/protection.h"

namespace headrace {
namespace {

using client::malformed_answer;

Result<std::shared_ptr<client::Connection>> open_connection(const ClientOptions& options, bool on_demand) {
  std::vector<NodeId> pins;
  auto nodes = client::endpoints_of(
      client::with_stores_of_worker(options, std::getenv("HEADRACE_STORES")), &pins);
  if (!nodes) return fail(nodes.error());
  if (auto good = client::check_owner(options.owner); !good) return fail(good.error());
  auto protection = runtime::protect_client(options);
  if (!protection) return fail(protection.error());
  for (const auto& warning : protection->warnings)  // A client has no log.
    std::fputs(("headrace: warning: " + warning.text + '\n').c_str(), stderr);
  return client::Connection::open(
      {std::move(*nodes), options.cluster, time_to_answer(options.timeout), on_demand, options.endpoint == kOwnEndpoint,
       options.owner, std::move(protection->revocations), std::move(pins),
       options.extend_timeout.value_or(options.timeout == ClientOptions{}.timeout)},
      std::move(protection->security));
}

}  // namespace

ClientSubscription::~ClientSubscription() {
  if (const auto connection = connection_.lock()) connection->unsubscribe(number_);
  if (queue_) queue_->close();
}

Client::Client(std::shared_ptr<client::Connection> connection)
    : connection_(std::move(connection)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&& other) noexcept {
  if (connection_) connection_->close();
  connection_ = std::move(other.connection_);
  return *this;
}
Client::~Client() {
  if (connection_) connection_->close();
}

Result<Client> Client::connect(ClientOptions options) {
  const auto chosen = client::with_default_node(std::move(options));
  if (!chosen) return fail(chosen.error());
  auto connection = open_connection(*chosen, false);
  if (!connection) return fail(connection.error());
  return Client(std::move(*connection));
}

Result<Client> client::connect_on_demand(const ClientOptions& options) {
  auto connection = open_connection(options, true);
  if (!connection) return fail(connection.error());
  return Client(std::move(*connection));
}

const std::shared_ptr<client::Connection>& client::connection_of(const Client& client) {
  return client.connection_;
}

const NodeId& Client::node() const { return connection_->greeting().id; }
const std::string& Client::node_name() const { return connection_->greeting().name; }
const std::string& Client::cluster() const { return connection_->greeting().cluster; }

Listening Client::listening() const {
  const Greeting& node = connection_->greeting();
  return {node.listen_host, node.lan, node.security, node.admitted_users};
}

Result<void> Client::add_async(JobSpec spec, std::function<void(Result<JobId>)> done,
                               Millis timeout) {
  if (!done) return fail(Code::kInvalid, "`done` is empty; give a function");
  auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  return connection_->call({control::add_of_one(std::move(*job)), connection_->deadline_for(timeout), {},
                            [done = std::move(done)](const Result<Answer>& answer) {
                              if (!answer) return done(fail(answer.error()));
                              done(std::get<Added>(*answer).ids.front());
                            }});
}

Result<JobId> Client::add(JobSpec spec, Millis timeout) {
  return Jobs(connection_).add(std::move(spec), timeout).map(&JobHandle::id);
}

Result<std::vector<Client::AddedJob>> Client::add_many(std::vector<JobSpec> specs, Millis timeout) {
  const auto handles = Jobs(connection_).add_many(std::move(specs), timeout);
  if (!handles) return fail(handles.error());
  std::vector<AddedJob> rows;
  rows.reserve(handles->size());
  for (const auto& handle : *handles) rows.push_back({handle.id(), handle.existed()});
  return rows;
}

Result<Client::AddedJob> Client::add_workflow(Workflow workflow, Millis timeout) {
  return Jobs(connection_).add_workflow(std::move(workflow), timeout).map([](const JobHandle& root) {
    return AddedJob{root.id(), root.existed()};
  });
}

Result<void> Client::try_add(JobSpec spec, Completion<JobHandle> done, Millis timeout) {
  return Jobs(connection_).try_add(std::move(spec), std::move(done), timeout);
}

Result<void> Client::try_add_many(std::vector<JobSpec> specs, Completion<std::vector<JobHandle>> done, Millis timeout) {
  return Jobs(connection_).try_add_many(std::move(specs), std::move(done), timeout);
}

Result<void> Client::try_add_workflow(Workflow workflow, Completion<JobHandle> done, Millis timeout) {
  return Jobs(connection_).try_add_workflow(std::move(workflow), std::move(done), timeout);
}

Result<void> Client::try_publish_durable(const DurableEvent& event, Completion<Stored> done, Millis timeout) {
  return control::begin_call(done, [&] { return control::try_publish_durable(*connection_, event, connection_->deadline_for(timeout), std::move(done)); });
}

Result<void> Client::request_async(std::string_view topic, const ParamSet& params, BytesView payload,
                                 Completion<Reply> done, Millis timeout, std::stop_token stop,
                                 const PublishOptions& options) {
  return control::begin_call(done, [&] {
    return control::try_request(*connection_, {topic, params, payload, timeout, options}, std::move(done), std::move(stop));
  });
}

JobHandle Client::handle(JobId id) const { return {connection_, id, Level::kMemory}; }

JobControl Client::jobs() const { return JobControl(connection_); }
Queues Client::queues() const { return Queues(connection_); }
Schedules Client::schedules() const { return Schedules(connection_); }
Replicas Client::replicas() const { return Replicas(connection_); }
Outbox Client::outbox() const { return Outbox(connection_); }
Result<Transaction> Client::transaction() { return Transaction::begin(connection_); }

Result<Stored> Client::publish_durable(const DurableEvent& event, Millis timeout) {
  return control::publish_durable(*connection_, event, timeout);
}

Result<JobInfo> Client::get(JobId id, Millis timeout) {
  return ask(*connection_, call::GetJob{id}, timeout);
}

Result<std::vector<JobInfo>> Client::find(JobFilter filter, Millis timeout) {
  return whole_list(jobs().search(filter, timeout));
}

Result<JobInfo> Client::wait(JobId id, std::optional<Millis> timeout) {
  return connection_->wait(id, limits::kResultBytes, timeout);
}

Result<Published> Client::publish(std::string_view topic, const ParamSet& params, BytesView payload,
                                  Millis timeout, const PublishOptions& options) {
  return connection_->publish({topic, params, payload, timeout, options});
}

Result<Reply> Client::request(std::string_view topic, const ParamSet& params, BytesView payload,
                              Millis timeout, const PublishOptions& options) {
  auto replies = connection_->request({topic, params, payload, timeout, options}, false);
  if (!replies) return fail(replies.error());
  return std::move(replies->front());
}

Result<std::vector<Reply>> Client::request_all(std::string_view topic, const ParamSet& params,
                                               BytesView payload, Millis timeout,
                                               const PublishOptions& options) {
  return connection_->request({topic, params, payload, timeout, options}, true);
}

Subscription client::to_shared(ClientSubscription subscription) {
  auto queue = subscription.queue_;
  return {std::move(queue), std::make_shared<const ClientSubscription>(std::move(subscription))};
}

Result<ClientSubscription> Client::subscribe(std::string topic, OnOptions options, Millis timeout) {
  return client::listen(*this, std::move(topic), options, false, connection_->deadline_for(timeout));
}

Result<ClientSubscription> Client::on(std::string topic, OnOptions options, Millis timeout) {
  return client::listen(*this, std::move(topic), options, true, connection_->deadline_for(timeout));
}

Result<ClientSubscription> client::listen(Client& client, std::string topic, const OnOptions& options, bool claims,
                                          Deadline deadline) {
  auto wanted = claims ? to_wanted(std::move(topic), options) : to_subscription(std::move(topic), options);
  if (!wanted) return fail(wanted.error());
  if (auto valid = to_registration(*wanted); !valid) return fail(valid.error());
  if (!options.durable.empty()) return fail(Code::kNoStore, "a durable registration needs a node with a data directory");
  if (options.requests) return fail(Code::kInvalid, "a client cannot answer requests; open a Node instead");
  if (options.evaluate) {
    return fail(Code::kInvalid,
                "a client cannot use `evaluate`; use `where` or a named evaluator, or filter the "
                "events that next() returns");
  }
  const auto& connection = connection_of(client);
  const auto number = connection->new_subscription();
  auto queue = connection->subscribe(number, std::move(*wanted), deadline);
  if (!queue) return fail(queue.error());
  return ClientSubscription(connection, number, std::move(*queue));
}

Result<std::vector<Member>> Client::members(Millis timeout) {
  return ask(*connection_, call::ListMembers{}, timeout);
}

Result<std::vector<RegistrationInfo>> Client::registrations(Millis timeout) {
  return ask(*connection_, call::ListRegistrations{}, timeout);
}

Result<std::vector<Metric>> Client::metrics(std::string_view node, Millis timeout) {
  return read_metrics(connection_, node, timeout);
}

Result<void> Client::revoke(std::vector<Bytes> revocations, Millis timeout) {
  if (revocations.size() > limits::kRevocations) {
    return fail(Code::kInvalid, std::to_string(revocations.size()) +
                                    " revocations in one call; the limit is " +
                                    std::to_string(limits::kRevocations));
  }
  for (const Bytes& revocation : revocations) {
    if (revocation.size() == trust::kRevocationBytes) continue;
    return fail(Code::kInvalid, "invalid revocation: it has " + std::to_string(revocation.size()) +
                                    " bytes instead of " + std::to_string(trust::kRevocationBytes));
  }
  const auto done = ask(*connection_, call::Revoke{std::move(revocations)}, timeout);
  return done ? Result<void>{} : fail(done.error());
}

// --- What a daemon keeps.

Result<std::uint64_t> Client::keep_registration(wire::RegistrationText text, Millis timeout) {
  const auto body = ask(*connection_, call::KeepRegistration{{}, std::move(text)}, timeout);
  if (!body) return fail(body.error());
  std::uint64_t number = 0;
  return wire::decode_body(*body, number) ? Result<std::uint64_t>(number) : fail(malformed_answer());
}

Result<void> Client::remove_registration(std::uint64_t number, Millis timeout) {
  const auto done = ask(*connection_, call::RemoveKept{false, number}, timeout);
  return done ? Result<void>{} : fail(done.error());
}

Result<std::vector<wire::KeptRegistration>> Client::kept_registrations(Millis timeout) {
  const auto body = ask(*connection_, call::ListKept{}, timeout);
  if (!body) return fail(body.error());
  std::vector<wire::KeptRegistration> rows;
  if (!wire::decode_body(*body, rows)) return fail(malformed_answer());
  return rows;
}

// --- Shared records.

Settings Client::settings() const { return Settings(connection_); }

Result<void> Client::set_setting(std::string name, const Value& value, Millis timeout) {
  return settings().set(std::move(name), value, timeout);
}

Result<void> Client::remove_setting(std::string name, Millis timeout) {
  return settings().remove(std::move(name), timeout);
}

Result<Setting> Client::get_setting(std::string name, Millis timeout) {
  if (auto good = check_setting_name(name); !good) return fail(good.error());
  return settings().entry(std::move(name), timeout);
}

Result<std::vector<Setting>> Client::list_settings(std::string prefix, Millis timeout) {
  return settings().list(std::move(prefix), timeout);
}

}  // namespace headrace
