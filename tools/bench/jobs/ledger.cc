#include "tools/bench/jobs/ledger.h"

#include <algorithm>
#include <string>

namespace headrace::bench {
namespace {

Value outcome_of(const JobInfo& job) { return job.result.value_or(Value{}); }

}  // namespace

Result<void> Ledger::add(JobSpec spec) {
  auto id = add_(std::move(spec));
  if (!id) return fail(id.error());
  jobs_.push_back(*id);
  return {};
}

Result<bool> Ledger::read_on() {
  while (outcomes_.size() < jobs_.size()) {
    const auto job = look_(jobs_[outcomes_.size()]);
    if (!job) return fail(job.error());
    if (!is_terminal(job->state)) return false;
    slowest_ = std::max(slowest_, job->finished.value_or(job->added) - job->added);
    outcomes_.push_back(outcome_of(*job));
  }
  return true;
}

Result<void> Ledger::audit() const {
  std::size_t lost = 0;
  std::size_t changed = 0;
  for (std::size_t i = 0; i < jobs_.size(); ++i) {
    const auto job = look_(jobs_[i]);
    if (!job && job.error().code != Code::kNotFound) return fail(job.error());
    if (!job || job->state != JobState::kSucceeded) {
      ++lost;
    } else if (i < outcomes_.size() && outcomes_[i] != outcome_of(*job)) {
      ++changed;
    }
  }
  if (lost + changed == 0) return {};
  return fail(Code::kInternal, "of " + std::to_string(jobs_.size()) + " jobs " +
                                   std::to_string(lost) + " were lost and " +
                                   std::to_string(changed) + " had two outcomes");
}

}  // namespace headrace::bench
