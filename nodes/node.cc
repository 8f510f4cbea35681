#include "headrace/node.h"

#include <utility>

#include "core/base/check.h"
#include "core/flow/marks.h"
#include "core/value/value_codec.h"
#include "headrace/limits/jobs.h"
#include "headrace/topic.h"
#include "nodes/control/arrival.h"
#include "nodes/control/job_failure.h"
#include "nodes/control/metrics.h"
#include "nodes/control/on_options.h"
#include "nodes/control/transaction.h"
#include "nodes/control/try_calls.h"
#include "nodes/events/event_access.h"
#include "nodes/handlers/remote_consumer.h"
#include "nodes/replica/make_host.h"
#include "nodes/runtime/relay_heartbeat.h"
#include "nodes/runtime/process_exit.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/clock.h"

namespace headrace {

namespace {

tl::unexpected<Error> closed() { return fail(Code::kClosed, "the node is closed"); }

tl::unexpected<Error> no_function(const char* what) {
  return fail(Code::kInvalid, std::string(what) + " is empty; give a function");
}

Result<job::ConsumerConfig> consumer_config(const std::string& topics,
                                            const ConsumerOptions& options) {
  auto pattern = TopicPattern::parse(topics);
  if (!pattern) return fail(pattern.error());
  std::vector patterns{std::move(*pattern)};
  for (const auto& text : options.more_topics) {
    auto further = TopicPattern::parse(text);
    if (!further) return fail(further.error());
    patterns.push_back(std::move(*further));
  }
  if (options.parallel == 0 || options.parallel > limits::kParallel) {
    return fail(Code::kInvalid, "parallel " + std::to_string(options.parallel) + ": give 1 to " +
                                    std::to_string(limits::kParallel));
  }
  job::ConsumerConfig config{job::TopicSet(std::move(patterns)), options.parallel, {},
                             options.pause_when_failing, options.kills_work};
  if (!options.hwm && !options.lwm) return config;
  if (!options.hwm) return fail(Code::kInvalid, "lwm was given without hwm; give both or none");
  auto marks = make_marks(*options.hwm, options.lwm, options.parallel);
  if (!marks) return fail(marks.error());
  config.marks = *marks;
  return config;
}

Result<Bytes> local_headers(const PublishOptions& options) {
  if (options.retain)
    return fail(Code::kInvalid, "a `local` event can't be retained, since other nodes would receive it");
  return encode_headers(options.headers).and_then([&](const Bytes& given) {
    return check_room_for_own(options.headers, given).map([&] { return with_header(given, kLocalHeader); });
  });
}

// Calls publish(parameters, other options) with what is to be encoded of an event: nothing, for most.
template <typename Publish>
Result<Published> encoded(const ParamSet& params, const PublishOptions& options, Publish&& publish) {
  if (params.empty() && options.headers.empty() && !options.local) return publish({}, {{}, options.retain});
  const auto encoded_params = encode(params);
  if (!encoded_params) return fail(encoded_params.error());
  const auto headers = options.local ? local_headers(options) : encode_headers(options.headers);
  if (!headers) return fail(headers.error());
  return publish(*encoded_params, {*headers, options.retain, options.local});
}

}  // namespace

// --- JobHandle

Result<JobInfo> JobHandle::info(Millis timeout) const {
  if (!target_) return closed();
  return ask(*target_, call::GetJob{id_}, timeout);
}

Result<bool> JobHandle::stop(const StopOptions& options, Millis timeout) const {
  return JobControl(target_).stop(id_, options, timeout);
}

Result<JobHandle> JobHandle::retry(Millis timeout) const {
  return JobControl(target_).retry(id_, timeout).map([this](const JobId& copy) {
    return JobHandle(target_, copy, level_);
  });
}

Result<JobHandle> JobHandle::latest(Millis timeout) const {
  return JobControl(target_).latest(id_, timeout).map([this](const JobInfo& copy) {
    return JobHandle(target_, copy.id, copy.level);
  });
}

Result<WorkflowCounts> JobHandle::workflow_counts(Millis timeout) const {
  return JobControl(target_).workflow_counts(id_, timeout);
}

Result<Value> JobHandle::result(std::optional<Millis> timeout) const {
  return result_or_failure(wait(timeout));
}

// --- Registration

Registration::Registration(std::shared_ptr<runtime::RegistrationHandle> handle)
    : handle_(std::move(handle)) {}
Registration::Registration(Registration&&) noexcept = default;

Registration& Registration::operator=(Registration&& other) noexcept {
  Registration old(std::move(*this));
  handle_ = std::move(other.handle_);
  return *this;
}

Registration::~Registration() {
  if (handle_ && !handle_->kept) unregister();
}

std::uint64_t Registration::id() const { return handle_ ? handle_->id : 0; }

void Registration::keep() {
  if (handle_) handle_->kept = true;
}

bool Registration::unregister() {
  const auto runtime = handle_ ? handle_->runtime.lock() : nullptr;
  if (!runtime || !runtime->usable()) return false;
  if (const auto durable = handle_->durable.lock()) return runtime->remove_durable(*durable);
  return runtime->plane().remove_registration(handle_->id);
}

// --- Consumer

Consumer::Consumer(std::shared_ptr<runtime::ConsumerHandle> handle) : handle_(std::move(handle)) {}
Consumer::Consumer(Consumer&&) noexcept = default;

Consumer& Consumer::operator=(Consumer&& other) noexcept {
  Consumer old(std::move(*this));
  handle_ = std::move(other.handle_);
  return *this;
}

Consumer::~Consumer() {
  if (handle_ && !handle_->kept) handle_->end();
}

void Consumer::keep() {
  if (handle_) handle_->kept = true;
}

void Consumer::stop() {
  if (handle_) handle_->stop();
}

void Consumer::interrupt() {
  if (handle_) handle_->interrupt();
}

// --- Jobs

Result<JobHandle> Jobs::add(JobSpec spec, Millis timeout) {
  const auto target = lock_target();
  return target ? control::add(target, std::move(spec), target->deadline_for(timeout)) : closed();
}

Result<void> Jobs::add_async(JobSpec spec, std::function<void(Result<JobHandle>)> done) {
  if (!done) return no_function("`done`");
  const auto target = lock_target();
  if (!target) return closed();
  auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  return target->add_async(std::move(*job), std::move(done));
}

Result<std::vector<JobHandle>> Jobs::add_many(std::vector<JobSpec> specs, Millis timeout) {
  const auto target = lock_target();
  return target ? control::add_many(target, std::move(specs), target->deadline_for(timeout)) : closed();
}

Result<JobInfo> Jobs::get(JobId id, Millis timeout) const {
  const auto target = lock_target();
  return target ? ask(*target, call::GetJob{id}, timeout) : closed();
}

Result<JobHandle> Jobs::handle(JobId id) const {
  const auto target = lock_target();
  if (!target) return closed();
  return ask(*target, call::GetJob{id}, runtime::transfer_deadline(Millis{5000})).map([&](const JobInfo& job) {
    return JobHandle(target, id, job.level);
  });
}

Result<JobHandle> Jobs::handle(JobId id, Millis timeout) const {
  return control::await_arrival([&](Millis left) { return get(id, left); }, timeout)
      .map([&](const JobInfo& job) { return JobHandle(lock_target(), id, job.level); });
}

Result<std::vector<JobInfo>> Jobs::find(JobFilter filter, Millis timeout) const {
  return whole_list(search(filter, timeout));
}

// --- Node

Node::Node(std::shared_ptr<runtime::Runtime> runtime)
    : runtime_(std::move(runtime)),
      jobs_(std::make_unique<Jobs>(runtime_)),
      settings_(std::make_unique<Settings>(runtime_)) {}
Node::Node(Node&&) noexcept = default;

Node& Node::operator=(Node&& other) noexcept {
  Node old(std::move(*this));
  runtime_ = std::move(other.runtime_);
  jobs_ = std::move(other.jobs_);
  settings_ = std::move(other.settings_);
  return *this;
}

Node::~Node() {
  if (!runtime_ || !runtime_->usable()) return;
  if (runtime_->in_callback() && runtime::Workers::is_exiting_in_task()) {
    runtime::keep_until_process_ends(runtime_);
    return;
  }
  // From a callback this could never end: the callback would wait for itself.
  HEADRACE_CHECK(!runtime_->in_callback());
  runtime_->end();
}

Result<Node> Node::open(NodeOptions options) {
  runtime::InternalOptions internal;
  internal.logs_abandoned_jobs = true;
  auto node = runtime::open_node(std::move(options), std::move(internal));
  if (node) runtime::send_events_at_exit(node->runtime_);
  return node;
}

Result<Node> runtime::open_node(NodeOptions options, InternalOptions internal) {
  if (!options.data.empty() && !internal.set) internal.make_hosting = hosting::make_host;
  auto runtime = Runtime::open(std::move(options), std::move(internal));
  if (!runtime) return fail(runtime.error());
  return Node(std::move(*runtime));
}

bool runtime::in_callback(const Node& node) { return node.runtime_->in_callback(); }

std::vector<std::string> runtime::abandoned_jobs(const Node& node) {
  return node.runtime_->abandoned_jobs();
}

std::shared_ptr<CallTarget> runtime::target_of(const Node& node) { return node.runtime_; }

const runtime::Setup& runtime::setup_of(const Node& node) { return node.runtime_->setup(); }

void runtime::count(const Node& node, const MetricList& increments) {
  if (node.runtime_->usable()) node.runtime_->board().count(increments);
}

Result<void> runtime::check_credential(const Node& node) {
  const auto runtime = std::static_pointer_cast<Runtime>(target_of(node));
  return runtime->usable() ? runtime->board().check_credential() : Result<void>();
}

bool runtime::expects_listeners(const Node& node, std::string_view topic) {
  return std::static_pointer_cast<Runtime>(target_of(node))->plane().expects_listeners(topic);
}

void runtime::send_events(const Node& node, MonoTime since) { std::static_pointer_cast<Runtime>(target_of(node))->send_events(since); }

void runtime::shorten_drain(const Node& node, Millis drain) {
  std::static_pointer_cast<Runtime>(target_of(node))->shorten_drain(mono_now() + drain);
}

bool runtime::is_sending(const Node& node) {
  return std::static_pointer_cast<Runtime>(target_of(node))->is_sending_to({});
}

std::string runtime::worker_topic(const Node& node) {
  const auto& credential = setup_of(node).protection.security.credential;
  if (!credential || credential->certificate.topics.empty()) return {};
  return credential->certificate.topics.front();
}

std::shared_ptr<Node> runtime::EventAccess::share(const Node& node) {
  const auto release = [](Node* handle) { std::unique_ptr<Node>(handle)->runtime_.reset(); };
  return {new Node(node.runtime_), release};
}

void runtime::watch(const Node& node, const std::shared_ptr<RelayHeartbeat>& heartbeat) {
  const auto runtime = std::static_pointer_cast<Runtime>(target_of(node));
  if (runtime->usable()) runtime->board().watch(heartbeat);
}

// The callback of close_async() may destroy this Node, so close() and run_ready() copy the pointer.
Result<void> Node::close(Millis drain) { return std::shared_ptr(runtime_)->close(drain); }

Result<void> Node::close_async(Millis drain, Completion<void> done) {
  if (!done) return no_function("`done`");
  return runtime_->close_async(drain, std::move(done));
}

Result<int> Node::descriptor() {
  if (!runtime_ || runtime_->board().closed()) return closed();
  if (auto ours = runtime_->usable(); !ours) return fail(ours.error());
  return runtime_->own_loop().take();
}

void Node::run_ready() {
  if (!runtime_ || !runtime_->usable()) return;
  if (runtime_->in_callback()) return runtime_->own_loop().postpone();  // A nested loop must not spin.
  std::shared_ptr(runtime_)->own_loop().run();
}

void Node::stop() { runtime_->stop(); }
Result<void> Node::run() { return runtime_->run(); }

const NodeId& Node::id() const { return runtime_->setup().identity.id; }
const std::string& Node::name() const { return runtime_->setup().options.name; }
const std::string& Node::endpoint() const { return runtime_->setup().place.control_endpoint; }

Result<void> Node::wait_ready(Millis timeout) {
  if (auto ours = runtime_->usable(); !ours) return fail(ours.error());
  runtime::Board& board = runtime_->board();
  return board.with_refused_node(board.wait_ready(runtime::deadline_after(runtime::mono_now(), timeout)));
}

Result<Registration> Node::on(std::string topic, std::function<void(const Event&)> callback,
                              OnOptions options) {
  const auto wanted = to_wanted(std::move(topic), options);
  return add(wanted, std::move(callback), std::move(options));
}

Result<Registration> Node::subscribe(std::string topic, std::function<void(const Event&)> callback,
                                     OnOptions options) {
  const auto wanted = to_subscription(std::move(topic), options);
  return add(wanted, std::move(callback), std::move(options));
}

Result<Registration> Node::add(const Result<Wanted>& wanted,
                               std::function<void(const Event&)> callback,
                               OnOptions options, const std::shared_ptr<EventQueue>& buffer) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  if (!callback) return no_function("the callback");
  if (!wanted) return fail(wanted.error());
  if (!options.durable.empty()) {
    if (options.evaluate || !options.evaluator.name.empty())
      return fail(Code::kInvalid,
                  "a durable registration cannot use `evaluate` or a named evaluator; use `where`, "
                  "or filter in the callback");
    auto handle = runtime_->add_durable(options.durable, {*wanted, options.durability}, std::move(callback), buffer);
    if (!handle) return fail(handle.error());
    return Registration(std::move(*handle));
  }
  if (options.durability != DurableOptions{}) return fail(Code::kInvalid, "`durability` needs a name in `durable`");
  const auto id =
      runtime_->plane().add_registration(*wanted, std::move(callback), std::move(options.evaluate), buffer);
  if (!id) return fail(id.error());
  return Registration(std::make_shared<runtime::RegistrationHandle>(
      runtime::RegistrationHandle{runtime_, *id, false}));
}

Result<Subscription> Node::subscribe(std::string topic, OnOptions options) {
  using runtime::EventAccess;
  return EventAccess::subscribe(*this, std::move(topic), std::move(options), EventAccess::Reader::kThread);
}

Result<void> Node::offer_evaluator(const std::string& name, EvaluatorCode code) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  if (!code) return no_function("the evaluator");
  return runtime_->plane().evaluators().offer(name, std::move(code));
}

Result<Consumer> Node::consume(std::string topics, std::function<JobOutcome(RunningJob&)> handler,
                               ConsumerOptions options) {
  if (!handler) return no_function("the handler");
  auto config = consumer_config(topics, options);
  if (!config) return fail(config.error());
  auto handle = runtime_->consume(std::move(*config), std::move(handler), options.one_thread);
  if (!handle) return fail(handle.error());
  return Consumer(std::move(*handle));
}

Result<Consumer> runtime::consume_remotely(Node& node, const std::string& topics,
                                           std::function<JobOutcome(RunningJob&)> handler,
                                           const ConsumerOptions& options, std::string label) {
  auto config = consumer_config(topics, options);
  if (!config) return fail(config.error());
  config->is_remote = true;
  config->label = std::move(label);
  auto handle = EventAccess::runtime_of(node).consume(std::move(*config), std::move(handler), options.one_thread);
  if (!handle) return fail(handle.error());
  return Consumer(std::move(*handle));
}

Result<Published> Node::publish(std::string_view topic, const ParamSet& params, BytesView payload,
                                Millis timeout, const PublishOptions& options) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  return encoded(params, options, [&](BytesView bytes, const runtime::EventOptions& rest) {
    return runtime_->plane().publish(topic, bytes, payload, timeout, rest);
  });
}

Result<Published> Node::try_publish(std::string_view topic, const ParamSet& params,
                                    BytesView payload, const PublishOptions& options) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  return encoded(params, options, [&](BytesView bytes, const runtime::EventOptions& rest) {
    return runtime_->plane().try_publish(topic, bytes, payload, rest);
  });
}

Result<Loan> Node::loan(std::size_t size) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  if (size > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "a loan of " + std::to_string(size) + " bytes is larger than the payload limit of " +
                                    std::to_string(limits::kEventPayloadBytes));
  }
  if (const auto shared = runtime_->plane().loan(size)) return Loan({shared->bytes, shared}, shared);
  const std::shared_ptr<char[]> buffer(new char[size]());
  return Loan({{buffer.get(), size}, buffer}, nullptr);
}

Result<Published> Node::publish_loan(std::string_view topic, const ParamSet& params, Loan payload,
                                     Millis timeout, const PublishOptions& options) {
  if (auto ours = runtime_->usable_for_events(); !ours) return fail(ours.error());
  return encoded(params, options, [&](BytesView bytes, runtime::EventOptions rest) {
    rest.loan = &payload.held_;
    return runtime_->plane().publish(topic, bytes, payload.view_.bytes(), timeout, rest);
  });
}

Result<Published> runtime::EventAccess::publish(Node& node, std::string_view topic, const ParamSet& params,
                                                BytesView payload, Millis timeout, const PublishOptions& options,
                                                std::shared_ptr<WaitingPublish>& waiting, const Loan* loan) {
  if (auto ours = node.runtime_->usable_for_events(); !ours) return fail(ours.error());
  auto& plane = node.runtime_->plane();
  return encoded(params, options, [&](BytesView bytes, EventOptions rest) {
    if (loan != nullptr) rest.loan = &loan->held_;
    return plane.start_publish(topic, bytes, payload, timeout, waiting, rest,
                               plane.verdicts(topic, bytes, payload, rest));
  });
}

void runtime::EventAccess::withdraw(Node& node, const WaitingPublish& waiting) {
  if (node.runtime_->usable()) node.runtime_->plane().withdraw(waiting);
}

Result<Stored> Node::publish_durable(const DurableEvent& event, Millis timeout) {
  return control::publish_durable(*runtime_, event, timeout);
}

Result<void> Node::publish_durable_async(const DurableEvent& event, std::function<void(Result<Stored>)> done) {
  if (!done) return no_function("`done`");
  return runtime_->publish_async(event, std::move(done));
}

Result<void> Node::try_publish_durable(const DurableEvent& event, Completion<Stored> done, Millis timeout) {
  return control::begin_call(done, [&] { return control::try_publish_durable(*runtime_, event, runtime_->deadline_for(timeout), std::move(done)); });
}

Result<void> Node::request_async(std::string_view topic, const ParamSet& params, BytesView payload,
                                 Completion<Reply> done, Millis timeout, std::stop_token stop,
                                 const PublishOptions& options) {
  return control::begin_call(done, [&] {
    return control::try_request(*runtime_, {topic, params, payload, timeout, options}, std::move(done), std::move(stop));
  });
}

Result<Transaction> Node::transaction() { return Transaction::begin(runtime_); }

Result<Reply> Node::request(std::string_view topic, const ParamSet& params, BytesView payload,
                            Millis timeout, const PublishOptions& options) {
  auto replies = runtime_->request({topic, params, payload, timeout, options}, false);
  if (!replies) return fail(replies.error());
  return std::move(replies->front());
}

Result<std::vector<Reply>> Node::request_all(std::string_view topic, const ParamSet& params,
                                             BytesView payload, Millis timeout,
                                             const PublishOptions& options) {
  return runtime_->request({topic, params, payload, timeout, options}, true);
}

std::vector<RegistrationInfo> Node::registrations() const {
  return runtime_->usable() ? runtime_->plane().registrations() : std::vector<RegistrationInfo>();
}

std::size_t Node::match_count(std::string_view topic) const {
  return runtime_->usable() ? runtime_->plane().match_count(topic) : 0;
}

Result<void> Node::wait_listener(std::string_view topic, Millis timeout) const {
  if (auto ours = runtime_->usable_for_events(); !ours) return ours;
  return runtime_->board().with_refused_node(runtime_->plane().wait_listener(topic, timeout));
}

std::vector<Member> Node::members() const {
  return runtime_->usable() ? runtime_->board().members() : std::vector<Member>();
}

Result<std::vector<Metric>> Node::metrics(std::string_view node, Millis timeout) const {
  return read_metrics(runtime_, node, timeout);
}

Jobs& Node::jobs() { return *jobs_; }
Queues Node::queues() const { return Queues(runtime_); }
Schedules Node::schedules() const { return Schedules(runtime_); }
Replicas Node::replicas() const { return Replicas(runtime_); }
Outbox Node::outbox() const { return Outbox(runtime_); }
Settings& Node::settings() { return *settings_; }

}  // namespace headrace
