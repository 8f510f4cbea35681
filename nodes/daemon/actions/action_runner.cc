#include "nodes/daemon/actions/action_runner.h"

#include <exception>
#include <utility>
#include <vector>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "headrace/limits/daemon.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/events/reading.h"
#include "nodes/threads/thread.h"

namespace headrace::daemon {
namespace {

constexpr std::size_t kHeaderBytes = 96;  // of a map's node

}  // namespace

void ActionTotals::metrics(MetricList& out) const {
  out.counter("headrace_action_events_total", offered,
              "Events that the daemon's registrations received.");
  out.counter("headrace_action_events_dropped_total", dropped,
              "Events that were dropped before their action could run.");
  out.counter("headrace_actions_succeeded_total", acted, "Actions that succeeded.");
  out.counter("headrace_actions_failed_total", failed,
              "Actions that failed on their last attempt.");
}

std::size_t ActionRunner::Waiting::bytes() const {
  auto all = sizeof(Waiting) + event.topic.size() + event.payload.size() + params.size();
  for (const auto& [name, value] : event.headers) all += kHeaderBytes + name.size() + value.size();
  return all;
}

Result<std::shared_ptr<ActionRunner>> ActionRunner::start(const std::string& thread,
                                                          ActionWork work,
                                                          std::function<void()> counted) {
  std::shared_ptr<ActionRunner> runner(new ActionRunner(std::move(work), std::move(counted)));
  auto started = runtime::start_thread(thread, [raw = runner.get()] { raw->run(); });
  if (!started) return fail(started.error());
  runner->thread_ = std::move(*started);
  return runner;
}

void ActionRunner::offer(const Event& event) {
  Waiting waiting{{std::string(event.topic),
                   {},
                   Bytes(event.payload),
                   event.node,
                   event.id,
                   event.time,
                   event.seq,
                   event.headers},
                  encode(event.params).value_or(Bytes{})};  // it was decoded from such bytes
  const auto bytes = waiting.bytes();
  {
    const std::lock_guard lock(mutex_);
    ++offered_;
    ++work_->totals->offered;
    if (over_ || stop_.stop_requested() || (bytes_ > 0 && bytes_ + bytes > limits::kActionQueueBytes)) {
      ++dropped_;
      ++work_->totals->dropped;
      return;
    }
    bytes_ += bytes;
    waiting_.push_back(std::move(waiting));
  }
  changed_.notify_all();
}

// The inbox passes one event at a time, so the byte limit need not apply.
void ActionRunner::offer_durable(ActionEvent event) {
  auto params = encode(std::exchange(event.params, {})).value_or(Bytes{});
  Waiting waiting{std::move(event), std::move(params)};
  {
    const std::lock_guard lock(mutex_);
    if (stop_.stop_requested()) return;
    if (waiting.event.attempt == 1 || offered_ == acted_ + failed_ + dropped_) {
      ++offered_;
      ++work_->totals->offered;
    }
    bytes_ += waiting.bytes();
    waiting_.push_back(std::move(waiting));
  }
  changed_.notify_all();
}

// Without a report, the event stays in the inbox and no attempt counts.
void ActionRunner::report(std::shared_ptr<runtime::Handling> handling, const Result<void>& result) {
  if (!result && stop_.stop_requested()) return;
  if (result) {
    ended(result);
    handling->finish({});
  } else if (may_pass(result.error().code)) {
    fails(result.error().message + "; retrying");
    handling->finish(result.error().message);
  } else {
    ended(fail(result.error().code, result.error().message + "; see `headrace outbox rows`"));
    handling->give_up(result.error().message);
  }
}

void ActionRunner::run() {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop_.get_token(), [this] { return !waiting_.empty(); }) &&
         !stop_.stop_requested()) {
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    busy_ = true;
    began_ = std::chrono::steady_clock::now();
    auto work = work_;
    lock.unlock();
    const auto result = act(*work, next);
    const bool left_to_another = !result && result.error().code == Code::kClosed &&
                                 work->replaced.stop_requested() && !stop_.stop_requested();
    work.reset();  // the last that holds it, if another has its place
    if (!left_to_another && next.event.handling) {
      report(std::move(next.event.handling), result);
    } else if (!left_to_another) {
      ended(result);
    }
    if (result) count_down();
    lock.lock();
    if (left_to_another) {
      waiting_.push_front(std::move(next));
    } else {
      bytes_ -= next.bytes();
    }
    busy_ = false;
    changed_.notify_all();
  }
}

Result<void> ActionRunner::act(const Work& work, Waiting& next) {
  try {
    next.event.params = decode_params(next.params).value_or(ParamSet{});
    return work.action->act(next.event, {stop_.get_token(), work.replaced.get_token(),
                                         [this](const std::string& why) {
                                           fails(why + "; retrying");
                                         },
                                         next.event.handling != nullptr});
  } catch (const std::exception& error) {  // of a library below it, or of memory
    return fail(Code::kInternal, error.what());
  }
}

void ActionRunner::replace(ActionWork work) {
  std::shared_ptr<const Work> before(new Work{std::move(work), {}});
  {
    const std::lock_guard lock(mutex_);
    work_.swap(before);
    left_ = work_->count;
    over_ = false;
    failing_ = false;
    error_.clear();
  }
  std::stop_source(before->replaced).request_stop();
}

void ActionRunner::ended(const Result<void>& result) {
  if (!result) fails(result.error().message);
  bool well_again = false;
  {
    const std::lock_guard lock(mutex_);
    ++(result ? acted_ : failed_);
    ++(result ? work_->totals->acted : work_->totals->failed);
    if (!result && stop_.stop_requested()) cut_ = error_;
    if (result) well_again = std::exchange(failing_, false);
  }
  if (well_again && !stop_.stop_requested())
    note(LogCode::info("daemon.action_recovered"), "works again");
}

void ActionRunner::fails(const std::string& why) {
  const auto text = printable(why, limits::kErrorBytes - 32);
  bool at_first = false;
  {
    const std::lock_guard lock(mutex_);
    error_ = text;
    at_first = !std::exchange(failing_, true);
  }
  // Once, not for each event: a server that is down would fill the log.
  if (at_first && !stop_.stop_requested())
    note(LogCode::warning("daemon.action_failing"), "fails: " + text);
}

void ActionRunner::count_down() {
  {
    const std::lock_guard lock(mutex_);
    if (left_ == 0) return;
    if (--left_ == 0) {
      over_ = true;
      for (const auto& one : waiting_) bytes_ -= one.bytes();
      waiting_.clear();
    }
  }
  counted_();
}

void ActionRunner::note(LogCode code, const std::string& text) const {
  std::unique_lock lock(mutex_);
  const auto work = work_;
  lock.unlock();
  work->note(code, text);
}

std::uint64_t ActionRunner::left() const {
  const std::lock_guard lock(mutex_);
  return left_;
}

void ActionRunner::tell(wire::KeptRegistration& row) const {
  const std::lock_guard lock(mutex_);
  row.offered = offered_;
  row.acted = acted_;
  row.failed = failed_;
  row.dropped = dropped_;
  row.error = error_;
}

void ActionRunner::drain(std::chrono::steady_clock::time_point since, Millis patience,
                         const std::stop_token& hurry) {
  std::unique_lock lock(mutex_);
  if (busy_ && since - began_ >= patience) return;
  changed_.wait_until(lock, hurry, since + patience,
                      [this] { return waiting_.empty() && !busy_; });
}

void ActionRunner::request_stop() { stop_.request_stop(); }

bool ActionRunner::ends_by(std::chrono::steady_clock::time_point time) {
  std::unique_lock lock(mutex_);
  return changed_.wait_until(lock, time, [this] { return !busy_; });
}

void ActionRunner::stop() {
  request_stop();
  if (!thread_.joinable()) return;
  thread_.join();
  std::string undone;
  std::vector<std::shared_ptr<runtime::Handling>> kept;  // Their events stay in the inbox.
  {
    const std::lock_guard lock(mutex_);
    for (const auto& one : waiting_) kept.push_back(one.event.handling);
    std::erase_if(waiting_, [](const Waiting& one) { return one.event.handling != nullptr; });
    if (!cut_.empty()) undone = ", abandoned an event (" + cut_ + ")";
    if (!waiting_.empty())
      undone += ", dropped " + std::to_string(waiting_.size()) + 
                (waiting_.size() == 1 ? " buffered event" : " buffered events");
  }
  if (!undone.empty()) note(LogCode::warning("daemon.action_stopped"), "stopped" + undone);
}

}  // namespace headrace::daemon
