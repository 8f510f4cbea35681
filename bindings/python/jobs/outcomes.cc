#include "bindings/python/jobs/outcomes.h"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "core/base/reason.h"
#include "core/value/value_codec.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/interrupt.h"

namespace headrace::python {
namespace {

constexpr std::size_t kMostOpenPolls = 4096;  // A quarter of a client's calls.

struct UnreadOutcome {};
// A job that has succeeded leaves only its result. Any other finished job leaves its JobInfo.
using Outcome = std::variant<UnreadOutcome, Value, std::unique_ptr<JobInfo>>;

Outcome outcome_of(JobInfo finished) {
  if (finished.state != JobState::kSucceeded) {
    finished.params.reset();
    finished.kept = {};
    return std::make_unique<JobInfo>(std::move(finished));
  }
  if (!finished.result) return Value{};
  // The program's own node ignores the limit for a job of level memory.
  if (!encode(*finished.result, kSmallResultBytes)) return UnreadOutcome{};
  return std::move(*finished.result);
}

bool is_unread_outcome(const Error& error) {
  return error.code == Code::kNotFound || error.reason == Reason::kResultTooLarge;
}

std::optional<Outcome> outcome_if_finished(Result<Answer> answer) {
  if (answer) {
    auto& job = std::get<JobInfo>(*answer);
    return is_terminal(job.state) ? std::optional(outcome_of(std::move(job))) : std::nullopt;
  }
  if (is_unread_outcome(answer.error())) return UnreadOutcome{};
  return std::nullopt;
}

py::object from_outcome(const Outcome& outcome) {
  if (const auto* job = std::get_if<std::unique_ptr<JobInfo>>(&outcome)) return to_exception(**job);
  try {
    if (const auto* result = std::get_if<Value>(&outcome)) return from_value(*result);
  } catch (const py::error_already_set& error) {
    // The error belongs to the caller who asks for this result, and who then reads it again.
    if (!error.matches(PyExc_Exception)) throw;
  }
  return py::ellipsis();
}

using IndexedOutcomes = std::vector<std::pair<std::size_t, Outcome>>;

}  // namespace

py::object to_outcome(Result<JobInfo> finished) {
  if (!finished && is_unread_outcome(finished.error())) return py::ellipsis();
  return from_outcome(outcome_of(take(std::move(finished))));
}

struct OutcomePoll::State {
  std::mutex reading;  // Held for a whole read.
  std::mutex mutex;
  std::condition_variable complete;
  std::unordered_set<JobId> asked, finished_late;
  std::unordered_multimap<JobId, std::size_t> awaited;  // By the current read, with their indexes.
  IndexedOutcomes outcomes;

  // Begins a read, and returns the jobs that need a call.
  std::vector<JobId> begin(const std::vector<JobId>& jobs) {
    const std::lock_guard lock(mutex);
    std::vector<JobId> unasked;
    for (std::size_t i = 0; i < jobs.size(); ++i) {
      if (finished_late.contains(jobs[i])) {
        outcomes.emplace_back(i, UnreadOutcome{});
      } else if (asked.size() < kMostOpenPolls || asked.contains(jobs[i])) {
        awaited.emplace(jobs[i], i);
        if (asked.insert(jobs[i]).second) unasked.push_back(jobs[i]);
      }
    }
    return unasked;
  }

  void add(const JobId& job, std::optional<Outcome> outcome) {
    const std::lock_guard lock(mutex);
    asked.erase(job);
    if (outcome && !awaited.contains(job)) finished_late.insert(job);
    while (const auto entry = awaited.extract(job)) {
      if (outcome) outcomes.emplace_back(entry.mapped(), std::exchange(*outcome, UnreadOutcome{}));
    }
    if (awaited.empty()) complete.notify_one();
  }

  IndexedOutcomes end(MonoTime deadline) {
    std::unique_lock lock(mutex);
    runtime::wait_until(complete, lock, deadline, [&] { return awaited.empty(); });
    awaited.clear();
    return std::exchange(outcomes, {});
  }
};

OutcomePoll::OutcomePoll(Millis call_timeout)
    : state_(std::make_shared<State>()), call_timeout_(call_timeout) {}

py::dict OutcomePoll::read(CallTarget& target, const std::vector<JobId>& jobs,
                           Millis timeout) const {
  const auto ask_all = [&]() -> Result<IndexedOutcomes> {
    // An async caller that was cancelled leaves its read running on a thread.
    const std::unique_lock alone(state_->reading, std::try_to_lock);
    if (!alone) return {};
    const auto now = runtime::mono_now();
    for (const JobId& job : state_->begin(jobs)) {
      const auto done = [state = state_, job](Result<Answer> answer) {
        state->add(job, outcome_if_finished(std::move(answer)));
      };
      if (!target.begin_ask(call::GetJob{job, kSmallResultBytes},
                            target.deadline_for(call_timeout_), now, done))
        state_->add(job, std::nullopt);
    }
    return state_->end(runtime::deadline_after(now, timeout));
  };
  py::dict outcomes;
  for (const auto& [index, outcome] : waiting(ask_all))
    outcomes[py::int_(index)] = from_outcome(outcome);
  return outcomes;
}

}  // namespace headrace::python
