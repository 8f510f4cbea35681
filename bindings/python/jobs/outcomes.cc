#include "bindings/python/jobs/outcomes.h"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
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

constexpr std::size_t kSmallResultBytes = 16 << 10;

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
  // A node applies the limit only to a client's call, and release 0.1 does not apply it.
  if (!encode(*finished.result, kSmallResultBytes)) return UnreadOutcome{};
  return std::move(*finished.result);
}

std::optional<Outcome> outcome_if_finished(Result<Answer> answer) {
  if (answer) {
    auto& job = std::get<JobInfo>(*answer);
    return is_terminal(job.state) ? std::optional(outcome_of(std::move(job))) : std::nullopt;
  }
  const Error& error = answer.error();
  if (error.code == Code::kNotFound || error.reason == Reason::kResultTooLarge)
    return UnreadOutcome{};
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

// The callbacks share this object, because their answers may come after the timeout.
struct OutcomeRound {
  std::mutex mutex;
  std::condition_variable complete;
  std::size_t unanswered = 0;
  IndexedOutcomes outcomes;

  void add(std::size_t index, std::optional<Outcome> outcome) {
    const std::lock_guard lock(mutex);
    if (outcome) outcomes.emplace_back(index, std::move(*outcome));
    if (--unanswered == 0) complete.notify_one();
  }
};

IndexedOutcomes ask_for_outcomes(CallTarget& target, const std::vector<JobId>& jobs,
                                 Millis timeout) {
  const auto now = runtime::mono_now();
  const auto round = std::make_shared<OutcomeRound>();
  round->unanswered = jobs.size();
  round->outcomes.reserve(jobs.size());
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    const auto begun = target.begin_ask(call::GetJob{jobs[i], kSmallResultBytes}, timeout, now,
                                        [round, i](Result<Answer> answer) {
                                          round->add(i, outcome_if_finished(std::move(answer)));
                                        });
    if (!begun) round->add(i, std::nullopt);
  }
  std::unique_lock lock(round->mutex);
  runtime::wait_until(round->complete, lock, runtime::deadline_after(now, timeout),
                      [&] { return round->unanswered == 0; });
  return std::exchange(round->outcomes, {});
}

}  // namespace

py::object to_outcome(const JobInfo& finished) { return from_outcome(outcome_of(finished)); }

py::dict read_outcomes(CallTarget& target, const std::vector<JobId>& jobs, Millis timeout) {
  py::dict outcomes;
  for (const auto& [index, outcome] :
       waiting([&] { return Result<IndexedOutcomes>(ask_for_outcomes(target, jobs, timeout)); }))
    outcomes[py::int_(index)] = from_outcome(outcome);
  return outcomes;
}

}  // namespace headrace::python
