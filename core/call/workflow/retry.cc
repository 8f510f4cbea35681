#include "core/call/workflow/retry.h"

#include <span>

#include "core/base/reason.h"

namespace headrace::call {
namespace {

constexpr std::size_t kRetryRequestsAtOnce = 512;
constexpr Millis kNewsOfCopiesWithin{20'000};

}  // namespace

std::vector<WorkflowRetry::Request> WorkflowRetry::next(MonoTime now) {
  while (!result_ && requests_.empty()) {
    if (!advance(now)) return {};
  }
  std::vector<Request> some;
  for (; !result_ && !requests_.empty() && some.size() < kRetryRequestsAtOnce;
       requests_.pop_front())
    some.push_back(std::move(requests_.front()));
  return some;
}

// `step_` is the step whose requests have been answered.
bool WorkflowRetry::advance(MonoTime now) {
  if (std::exchange(must_wait_, false)) {
    step_ = step_ == Step::kAwaitNews ? Step::kCopy : Step::kBegin;
    if (now < until_) return false;
    give_up({Code::kInvalid,
             step_ == Step::kCopy
                 ? "the owner of a parent has not heard of the copies"
                 : "cannot retry the workflow yet: some of its jobs have not finished since its "
                   "stop; wait for them, or stop the workflow with a kill"});
    return false;
  }
  switch (step_) {
    case Step::kBegin:
      jobs_ = {{JobId{}, top_}};
      level_ = {JobId{}};
      room_.clear();
      [[fallthrough]];
    case Step::kFindParts:
      step_ = Step::kCheck;
      change_level();
      if (!level_.empty()) break;
      for (const auto& [id, job] : jobs_) {
        if (job.open_parts == 0) level_.push_back(id);
      }
      [[fallthrough]];
    case Step::kAwaitNews: copy_level(now); break;
    case Step::kCheck:
      step_ = Step::kFindParts;
      for (const JobId& id : std::exchange(level_, {})) read_parts(id, 0);
      break;
    case Step::kCopy:
      // A parent that was copied before its owner has heard of the parts' copies would fail at once.
      step_ = Step::kAwaitNews;
      for (const JobId& id : level_) read_parts(id, 0);
  }
  return true;
}

// The parents whose parts have all been copied then form the next level.
void WorkflowRetry::copy_level(MonoTime now) {
  if (level_.front().is_zero()) return void(result_ = run_);
  step_ = Step::kCopy;
  until_ = now + kNewsOfCopiesWithin;
  change_level();
  for (const JobId& id : std::exchange(level_, {})) {
    const JobId parent = jobs_.at(id).parent;
    if (--jobs_.at(parent).open_parts == 0) level_.push_back(parent);
  }
}

// Checks or copies the jobs of the level.
void WorkflowRetry::change_level() {
  const bool copies = step_ == Step::kCopy;
  std::map<std::pair<NodeId, std::string>, std::vector<std::uint64_t>> by_queue;
  for (const JobId& id : level_) {
    const FailedJob& job = jobs_.at(id);
    by_queue[{job.owner, job.queue}].push_back(job.number);
    if (!job.has_parts) ++room_[{job.owner, job.queue}];
  }
  const auto use = [this](const Result<Answer>& answer) {
    if (!answer) return give_up(answer.error());
    const auto& changed = std::get<ChangedJobs>(*answer);
    run_ = std::max(run_, changed.next_run);
    // A parent that had finished before the stop may not know that its parts are being stopped.
    if (jobs_.size() == 1) top_was_stopped_ |= changed.was_stopped;
    must_wait_ |= top_was_stopped_ && changed.has_open_parts;
    if (changed.refused == 0) return;
    changed.why.code == Code::kTimeout ? void(must_wait_ = true) : give_up(changed.why);
  };
  for (const auto& [where, numbers] : by_queue) {
    for (auto rest = std::span(numbers); !rest.empty();) {
      const auto some = rest.first(std::min(rest.size(), limits::kChangedJobs));
      const std::vector page(some.begin(), some.end());
      rest = rest.subspan(some.size());
      requests_.push_back({RetryStep{where.first, page, copies ? run_ : 0, room_[where]}, use});
    }
  }
}

void WorkflowRetry::read_parts(const JobId& parent, std::uint32_t from) {
  const auto use = [this, parent, from](const Result<Answer>& answer) {
    // Somebody else may have retried the parent meanwhile, which leaves nothing to do.
    if (!answer) return answer.error().code == Code::kNotFound ? void() : give_up(answer.error());
    ReadParts::Page page;
    if (!from_bytes(std::get<Bytes>(*answer), page) || page.next <= from)
      return give_up({Code::kProtocol, "the owner's list of parts is malformed"});
    for (const PartOutcome& outcome : page.outcomes) {
      if (outcome.rank().succeeded) continue;
      if (step_ == Step::kFindParts) find_part(parent, outcome);
      must_wait_ |=
          step_ == Step::kAwaitNews && outcome.rank().is_final && jobs_.contains(outcome.id);
    }
    if (page.next < page.total) read_parts(parent, page.next);
  };
  const FailedJob& job = jobs_.at(parent);
  if (!job.has_parts) return;
  requests_.push_back(
      {ReadParts{job.owner, job.number, from, true, step_ == Step::kFindParts}, use});
}

// An unfinished copy of a part goes on, unless that copy is being stopped.
void WorkflowRetry::find_part(const JobId& parent, const PartOutcome& outcome) {
  const bool is_copy = !outcome.rank().is_final;
  const JobId id = is_copy ? outcome.retried_as : outcome.id;
  const auto use = [this, parent, id, is_copy](const Result<Answer>& answer) {
    if (!answer && is_copy && answer.error().code == Code::kNotFound) return;
    if (!answer)
      return give_up(fail("cannot retry the part " + id.hex() + ": ", answer.error()).value());
    const auto& job = std::get<JobInfo>(*answer);
    const FailedJob part{job.owner, job.number, job.parts.has_value(), job.queue, parent};
    if (is_copy) {
      must_wait_ |= job.stopping || job.state > JobState::kSucceeded;
    } else if (jobs_.emplace(id, part).second) {
      ++jobs_.at(parent).open_parts;
      level_.push_back(id);
    }
  };
  requests_.push_back({GetJob{id}, use});
}

void WorkflowRetry::give_up(const Error& why) {
  if (result_) return;
  const Code code = why.code == Code::kOutcomeUnknown ? Code::kUnreachable : why.code;
  result_ = fail(step_ < Step::kCopy ? Error{code, why.message} : interrupted_retry(why));
}

Error interrupted_retry(const Error& why) {
  return {Code::kOutcomeUnknown,
          "the retry was interrupted, so repeat it to copy the rest: " + why.message};
}

}  // namespace headrace::call
