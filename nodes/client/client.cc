#include "headrace/client.h"

#include <algorithm>
#include <cstdio>
#include <future>
#include <thread>
#include <utility>

#include "core/base/answer_time.h"
#include "core/event/registration.h"
#include "core/router/add_parts.h"
#include "core/settings/settings_table.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/security.h"
#include "headrace/topic.h"
#include "nodes/client/connection.h"
#include "nodes/control/job_failure.h"
#include "nodes/control/metrics.h"
#include "nodes/control/on_options.h"
#include "nodes/control/reply.h"
#include "nodes/control/transaction.h"
#include "nodes/trust/protection.h"

namespace headrace {
namespace {

using client::answered_by;
using client::end_of;
using client::Request;
using client::Steady;

constexpr Millis kWaitRound{1000};   // the node answers at the latest, ended or not
constexpr Millis kAskAgain{100};     // while the job's owner is away
constexpr Millis kAnswerTime{5000};  // for a node to answer beyond that

Error malformed() {
  return {Code::kProtocol,
          "the node's answer is malformed; check that the node runs a compatible version of "
          "Headrace"};
}

}  // namespace

ClientSubscription::~ClientSubscription() {
  if (const auto connection = connection_.lock()) connection->unsubscribe(number_);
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
  const auto endpoint = transport::Endpoint::parse(options.endpoint);
  if (!endpoint) return fail(endpoint.error());
  if (auto good = check_dialable(*endpoint); !good) return fail(good.error());
  auto protection = runtime::protect_client(options);
  if (!protection) return fail(protection.error());
  for (const auto& warning : protection->warnings)  // A client has no log.
    std::fputs(("headrace: warning: " + warning.text + '\n').c_str(), stderr);
  auto connection = client::Connection::open(*endpoint, std::move(protection->security),
                                             options.cluster, time_to_answer(options.timeout));
  if (!connection) return fail(connection.error());
  return Client(std::move(*connection));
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
  call::AddJobs add{job->id.has_value()};  // it may have been added before
  add.jobs.push_back(std::move(*job));
  return connection_->call({std::move(add), answered_by(timeout), {}, [done = std::move(done)](const Result<Answer>& answer) {
                              if (!answer) return done(fail(answer.error()));
                              const auto& ids = std::get<Added>(*answer).ids;
                              done(ids.size() == 1 ? Result<JobId>(ids.front()) : fail(malformed()));
                            }});
}

Result<JobId> Client::add(JobSpec spec, Millis timeout) {
  std::promise<Result<JobId>> promise;
  auto answer = promise.get_future();
  auto called = add_async(
      std::move(spec), [&promise](Result<JobId> id) { promise.set_value(std::move(id)); }, timeout);
  if (!called) return fail(called.error());
  return answer.get();
}

Result<std::vector<Client::AddedJob>> Client::add_many(std::vector<JobSpec> specs, Millis timeout) {
  std::vector<AddedJob> rows(specs.size());
  if (rows.empty()) return rows;
  auto add = call::add_of(std::move(specs));
  if (!add) return fail(add.error());
  if (needs_parts(*add)) {
    return fail(Code::kInvalid,
                "the batch is too large for a client: the limit is 2 MiB plus eight large "
                "payloads; add fewer jobs per call, or add them through a Node");
  }
  const auto added = ask(*connection_, std::move(*add), timeout);
  if (!added) return fail(added.error());
  if (added->ids.size() != rows.size()) return fail(malformed());
  for (std::size_t i = 0; i < rows.size(); ++i) rows[i] = {added->ids[i], added->existed(i)};
  return rows;
}

JobControl Client::jobs() const { return JobControl(connection_); }
Queues Client::queues() const { return Queues(connection_); }
Schedules Client::schedules() const { return Schedules(connection_); }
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
  const auto end = timeout ? end_of(*timeout) : Steady::time_point::max();
  for (;;) {
    const auto left = std::chrono::ceil<Millis>(std::max(end - Steady::now(), Steady::duration{0}));
    const auto patience = std::min(kWaitRound, left);
    // Not only for this round: over a slow link a large result takes its time.
    auto answer = connection_->ask(
        Request{call::WaitJob{id, patience}, timeout ? end + kAnswerTime : end, patience});
    const auto info = answer ? Result<JobInfo>(std::get<JobInfo>(std::move(*answer))) : fail(answer.error());
    if (info && is_terminal(info->state)) return info;
    const bool silent =
        !info && (info.error().code == Code::kTimeout || info.error().code == Code::kUnreachable);
    if (!info && !silent) return info;
    if (silent && Steady::now() + kAskAgain < end) std::this_thread::sleep_for(kAskAgain);
    if (Steady::now() < end) continue;
    if (silent) return info;
    return fail(Code::kTimeout,
                "job " + id.hex() + " did not finish in time and is still " +
                    std::string(to_string(info->state)) +
                                    (info->why.empty() ? "" : "; " + info->why));
  }
}

namespace {

using Answers = call::Publish::Answers;

// What the event plane of the node answers.
template <typename Told>
Result<Told> send_event(client::Connection& connection, std::string_view topic, const ParamSet& params,
                        BytesView payload, Millis timeout, const PublishOptions& options, Answers answers) {
  if (options.local)
    return fail(Code::kInvalid,
                "a client cannot publish a `local` event, because its events go through a node");
  if (auto good = Topic::check(topic); !good) return fail(good.error());
  if (payload.size() > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "the payload has " + std::to_string(payload.size()) +
                                    " bytes, but the limit is " +
                                    std::to_string(limits::kEventPayloadBytes) +
                                    "; store the data elsewhere and send a reference");
  }
  auto encoded = encode(params);
  if (!encoded) return fail(encoded.error());
  auto headers = encode_headers(options.headers);
  if (!headers) return fail(headers.error());
  call::Publish event{std::string(topic), std::move(*encoded), Bytes(payload), timeout,
                      std::move(*headers), answers, options.retain};
  const auto answer = connection.ask(Request{std::move(event), end_of(timeout) + kAnswerTime, timeout});
  if (!answer) return fail(answer.error());
  Told told;
  if (!call::from_body(std::get<Bytes>(*answer), told)) return fail(malformed());
  return told;
}

}  // namespace

Result<Published> Client::publish(std::string_view topic, const ParamSet& params, BytesView payload,
                                  Millis timeout, const PublishOptions& options) {
  return send_event<Published>(*connection_, topic, params, payload, timeout, options, Answers::kNone);
}

Result<Reply> Client::request(std::string_view topic, const ParamSet& params, BytesView payload,
                              Millis timeout, const PublishOptions& options) {
  auto answers = send_event<std::vector<RawAnswer>>(*connection_, topic, params, payload, timeout,
                                                    options, Answers::kFirst);
  if (!answers) return fail(answers.error());
  if (answers->size() != 1) return fail(malformed());
  return to_reply(std::move(answers->front()));
}

Result<std::vector<Reply>> Client::request_all(std::string_view topic, const ParamSet& params,
                                               BytesView payload, Millis timeout,
                                               const PublishOptions& options) {
  auto answers = send_event<std::vector<RawAnswer>>(*connection_, topic, params, payload, timeout,
                                                    options, Answers::kAll);
  if (!answers) return fail(answers.error());
  return to_replies(std::move(*answers));
}

Result<ClientSubscription> Client::subscribe(std::string topic, OnOptions options, Millis timeout) {
  return hear(to_subscription(std::move(topic), options), options, timeout);
}

Result<ClientSubscription> Client::on(std::string topic, OnOptions options, Millis timeout) {
  return hear(to_wanted(std::move(topic), options), options, timeout);
}

Result<ClientSubscription> Client::hear(Result<Wanted> wanted, const OnOptions& options,
                                        Millis timeout) {
  if (!wanted) return fail(wanted.error());
  if (auto valid = to_registration(*wanted); !valid) return fail(valid.error());
  if (!options.durable.empty()) return fail(Code::kNoStore, "a durable registration needs a node with a data directory");
  if (options.requests) return fail(Code::kInvalid, "a client cannot answer requests; open a Node instead");
  if (options.evaluate || !options.evaluator.name.empty()) {
    return fail(Code::kInvalid,
                "a client cannot use `evaluate` or an evaluator; use `where`, or filter the events "
                "that next() returns");
  }
  const auto number = connection_->new_subscription();
  auto queue = connection_->subscribe(number, std::move(*wanted), answered_by(timeout));
  if (!queue) return fail(queue.error());
  return ClientSubscription(connection_, number, std::move(*queue));
}

Result<std::vector<Member>> Client::members(Millis timeout) {
  return ask(*connection_, call::ListMembers{}, timeout);
}

Result<std::vector<RegistrationInfo>> Client::registrations(Millis timeout) {
  return ask(*connection_, call::ListRegistrations{}, timeout);
}

Result<std::vector<Metric>> Client::metrics(std::string_view node, Millis timeout) {
  return read_metrics(*connection_, node, timeout);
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
  return wire::decode_body(*body, number) ? Result<std::uint64_t>(number) : fail(malformed());
}

Result<void> Client::remove_registration(std::uint64_t number, Millis timeout) {
  const auto done = ask(*connection_, call::RemoveKept{false, number}, timeout);
  return done ? Result<void>{} : fail(done.error());
}

Result<std::vector<wire::KeptRegistration>> Client::kept_registrations(Millis timeout) {
  const auto body = ask(*connection_, call::ListKept{}, timeout);
  if (!body) return fail(body.error());
  std::vector<wire::KeptRegistration> rows;
  if (!wire::decode_body(*body, rows)) return fail(malformed());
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
