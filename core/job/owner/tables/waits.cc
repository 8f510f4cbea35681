#include "core/job/owner/tables/waits.h"

#include <utility>

namespace headrace::job {

Waits::Wait* Waits::find(std::uint64_t run) {
  const auto at = waits_.find(run);
  return at == waits_.end() ? nullptr : &at->second;
}

Waits::Wait& Waits::begin(std::uint64_t run, const JobId& awaited) {
  waiters_.insert(run);
  changed_ = true;
  return waits_.try_emplace(run, Wait{awaited}).first->second;
}

void Waits::end(std::uint64_t run) {
  set_runner(run, 0);
  set_borrower(run, nullptr);
  due_.erase(run);
  waits_.erase(run);
}

void Waits::forget(std::uint64_t run) { changed_ |= waiters_.erase(run) > 0; }

void Waits::set_absent(std::uint64_t run, bool absent) {
  changed_ |= std::exchange(waits_.at(run).absent, absent) != absent;
}

bool Waits::is_stalled(std::uint64_t run) const {
  // A chain that is longer than the number of waits is a circle.
  for (std::size_t steps = 0; steps <= waits_.size(); ++steps) {
    const auto at = waits_.find(run);
    if (at == waits_.end() || at->second.absent) return false;
    run = at->second.runner;
    if (run == 0) break;
  }
  return true;
}

void Waits::set_runner(std::uint64_t run, std::uint64_t runner) {
  changed_ = true;
  by_runner_.erase({std::exchange(waits_.at(run).runner, runner), run});
  if (runner != 0) by_runner_.emplace(runner, run);
}

std::vector<std::uint64_t> Waits::runs_at(const Pairs& pairs, std::uint64_t job) {
  std::vector<std::uint64_t> runs;
  for (auto at = pairs.lower_bound({job, 0}); at != pairs.end() && at->first == job; ++at)
    runs.push_back(at->second);
  return runs;
}

std::vector<std::uint64_t> Waits::waiting_for(std::uint64_t runner) const {
  return runs_at(by_runner_, runner);
}

std::vector<std::uint64_t> Waits::chain_above(std::uint64_t run) const {
  std::vector<std::uint64_t> chain{run};
  std::set<std::uint64_t> seen{run};  // runs may wait for each other in a circle
  for (std::size_t i = 0; i < chain.size(); ++i) {
    for (const auto other : waiting_for(chain[i])) {
      if (seen.insert(other).second) chain.push_back(other);
    }
  }
  return chain;
}

void Waits::set_borrower(std::uint64_t run, JobPtr job) {
  if (const auto before = borrowers_.extract(run))
    by_borrower_.erase({before.mapped()->number, run});
  if (!job) return;
  by_borrower_.emplace(job->number, run);
  borrowers_.emplace(run, std::move(job));
}

void Waits::on_changed(std::uint64_t job) {
  for (const auto run : runs_at(by_borrower_, job)) {
    set_borrower(run, nullptr);
    set_due(run);
  }
}

}  // namespace headrace::job
