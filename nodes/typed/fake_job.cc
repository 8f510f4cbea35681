// A FakeJob has the state of a real run. One thread replaces the node's loop and its workers.
#include <sodium.h>

#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>
#include <thread>

#include "core/call/event_row.h"
#include "core/call/fields.h"
#include "core/value/value_codec.h"
#include "headrace/limits/jobs.h"
#include "headrace/testing.h"
#include "nodes/control/call_target.h"
#include "nodes/handlers/consumer_entry.h"
#include "nodes/threads/clock.h"

namespace headrace::testing {
namespace {

// Answers the calls of a PartReader, which are the only calls that a run makes.
class FakeOwner final : public CallTarget {
 public:
  explicit FakeOwner(std::vector<JobPart> parts) : parts_(std::move(parts)) {}

  Result<Answer> ask(call::Any call, Deadline) override {
    const auto index = std::get<call::ReadParts>(call).from;
    const JobPart& part = parts_.at(index);
    Result<Bytes> body = part.error;
    if (part.state == JobState::kSucceeded) body = encode(part.result, limits::kResultBytes);
    if (!body) return fail(body.error());
    call::ReadParts::Page page{static_cast<std::uint32_t>(parts_.size()), index + 1};
    page.outcomes.push_back({index, 0, part.id, part.state, part.finished, std::move(*body)});
    return Answer(call::to_bytes(page));
  }
  Result<bool> try_ask(call::Any, Deadline, Then<Answer>) override { return no_node(); }
  Result<void> begin_ask(call::Any, Deadline, MonoTime, Then<Answer>,
                         const std::stop_token&) override {
    return no_node();
  }
  Result<void> add_async(NewJob, Then<JobHandle>) override { return no_node(); }
  Result<JobInfo> wait(const JobId&, std::uint64_t, std::optional<Millis>) override {
    return no_node();
  }
  Result<void> wait_async(const JobId&, std::uint64_t, Then<JobInfo>, MonoTime,
                          std::stop_token) override {
    return no_node();
  }
  Result<std::vector<Reply>> request(const OutgoingEvent&, bool) override { return no_node(); }
  Result<bool> try_request(const OutgoingEvent&, bool, Then<std::vector<Reply>>,
                           std::stop_token) override {
    return no_node();
  }

 private:
  static tl::unexpected<Error> no_node() { return fail(Code::kClosed, "a FakeJob has no node"); }

  const std::vector<JobPart> parts_;
};

std::shared_ptr<job::HeldJob> fake_held_job(JobSpec spec, const FakeHistory& history) {
  if (spec.topic.empty()) spec.topic = "test";
  auto given = to_new_job(std::move(spec)).value();
  auto held = std::make_shared<job::HeldJob>();
  if (sodium_init() < 0) throw BadResult(Error{Code::kInternal, "cannot initialize libsodium"});
  randombytes_buf(held->id.bytes.data(), held->id.bytes.size());
  if (given.id) held->id = *given.id;
  held->topic = std::move(given.topic);
  held->params = std::move(given.params);
  held->payload = std::move(given.payload);
  held->attempt = held->deliveries = history.attempt;
  held->last_attempt = history.attempt >= given.max_attempts;
  held->added = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  job::Terms& terms = held->terms.edit();
  terms.key = given.extras->key;
  terms.headers = given.extras->headers;
  terms.last_error = history.last_error;
  terms.notes.kept = encode(history.kept).value();
  terms.parts = history.parts.size();
  return held;
}

}  // namespace

class FakeJob::Run {
 public:
  Run(JobSpec spec, FakeHistory history) {
    auto consumer = std::make_shared<runtime::ConsumerEntry>(
        runtime::ConsumerEntry{0, {TopicPattern::parse(">").value(), 1, {}}, {}});
    consumer->call_back = [this](std::function<void()> callback) { post(std::move(callback)); };
    consumer->has_notes = [this](std::uint64_t, job::RunId) {
      post([this] {
        auto [fresh, serial] = state->open_updates().take_notes();
        notes.merge(std::move(fresh));
        state->open_updates().noted(serial);
      });
    };
    state->consumer = std::move(consumer);
    state->job = fake_held_job(std::move(spec), history);
    state->node = owner_ = std::make_shared<FakeOwner>(std::move(history.parts));
    state->began = runtime::mono_now();
  }
  // A DeferredJob may keep the state, which must then post no more work.
  ~Run() {
    state->open_updates().close();
    state->open_updates().take_watchers();
  }

  // Runs `work` on the thread, after all earlier work. Only the future sees an exception.
  std::future<void> post(std::function<void()> work) {
    const std::lock_guard lock(mutex_);
    posted_.notify_one();
    return work_.emplace_back(std::move(work)).get_future();
  }
  template <typename F>
  auto read(const F& get) {
    std::invoke_result_t<F> value;
    post([&] { value = get(); }).wait();
    return value;
  }

  const std::shared_ptr<runtime::RunningJobState> state =
      std::make_shared<runtime::RunningJobState>();
  RunningJob running{*state};
  // Only the thread uses these two.
  job::Notes notes{};
  std::optional<JobEnd> end{};

 private:
  void serve(const std::stop_token& stop) {
    for (;;) {
      std::unique_lock lock(mutex_);
      if (!posted_.wait(lock, stop, [&] { return !work_.empty(); })) return;
      auto next = std::move(work_.front());
      work_.pop_front();
      lock.unlock();
      next();
    }
  }

  std::shared_ptr<CallTarget> owner_;
  std::mutex mutex_;
  std::condition_variable_any posted_;
  std::deque<std::packaged_task<void()>> work_;
  std::jthread thread_{[this](const std::stop_token& stop) { serve(stop); }};
};

FakeJob::FakeJob(JobSpec spec, FakeHistory history)
    : run_(std::make_unique<Run>(std::move(spec), std::move(history))) {}
FakeJob::~FakeJob() = default;

RunningJob& FakeJob::job() { return run_->running; }

void FakeJob::request_stop(StopReason reason) {
  run_->state->stop(reason);
  run_->post([] {}).wait();
}

std::optional<JobProgress> FakeJob::progress() const {
  const auto last = run_->read([&] { return run_->notes; }).progress;
  if (!last) return {};
  return JobProgress{last->done, last->total};
}

std::vector<std::string> FakeJob::log() const {
  return run_->read([&] { return run_->notes; }).log;
}

std::vector<JobSpec> FakeJob::added() const {
  const Bytes outputs = run_->state->open_updates().outputs();
  const auto items = read_items(outputs, limits::kOutputJobs).value();
  std::vector<JobSpec> specs;
  for (const NewJob& job : items.jobs) {
    JobSpec& spec = specs.emplace_back(to_job_spec(job));
    spec.id = job.id;
    spec.level = job.level;
    spec.not_before = job.not_before;
  }
  return specs;
}

std::vector<DurableEvent> FakeJob::published() const {
  const Bytes outputs = run_->state->open_updates().outputs();
  const auto items = read_items(outputs, limits::kOutputJobs).value();
  std::vector<DurableEvent> events;
  for (const BytesView row : items.events)
    events.emplace_back(to_durable_event(*EventRow::read(row))).id = EventRow::id_of(row);
  return events;
}

std::optional<JobEnd> FakeJob::deferred_end() const {
  return run_->read([&] {
    if (!run_->end) run_->end = run_->state->open_updates().await({});
    return run_->end;
  });
}

}  // namespace headrace::testing
