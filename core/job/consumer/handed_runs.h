// HandedRuns: the runs that were passed to a consumer's slots and have not begun.
//
// Runs begin in the order of their arrival, with two exceptions:
// - Runs that share a place (shared_places.h) begin one at a time.
// - A run never begins after its job's `begin_by`. JobIntake withdraws all runs at that time.
//
// `Run` points to something with the members of StartJob. The slots of a real node and of the
// simulator both use this class. The caller provides the lock.
#pragma once

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <utility>

#include "core/job/consumer/job_intake.h"

namespace headrace::job {

template <typename Run>
class HandedRuns final {
 public:
  // Returns false if the run must wait for another run in its place.
  bool add(Run run) {
    if (const auto place = run->job->shared_place()) {
      const auto [line, is_free] = lines_.try_emplace(*place);
      if (!is_free) {
        line->second.push_back(std::move(run));
        return false;
      }
    }
    ready_.push_back(std::move(run));
    return true;
  }

  // Returns the run that is to begin now, or null.
  Run take(MonoTime now) {
    if (ready_.empty() || ready_.front()->job->begin_by <= now) return nullptr;
    Run run = std::move(ready_.front());
    ready_.pop_front();
    return run;
  }

  // A run from take() has ended, so the next run in its place may begin.
  void finish(const HeldJob& job) {
    const auto place = job.shared_place();
    if (!place) return;
    const auto line = lines_.find(*place);
    if (line->second.empty()) {
      lines_.erase(line);
      return;
    }
    ready_.push_back(std::move(line->second.front()));
    line->second.pop_front();
  }

  // Removes all runs that have not begun, and returns them in the order of their arrival.
  std::deque<Run> withdraw() {
    auto runs = std::exchange(ready_, {});
    if (lines_.empty()) return runs;
    const auto ready = runs.size();
    for (auto& [place, line] : lines_) {
      std::ranges::move(line, std::back_inserter(runs));
      line.clear();
    }
    for (std::size_t i = 0; i < ready; ++i) {
      if (const auto place = runs[i]->job->shared_place()) lines_.erase(*place);
    }
    std::ranges::sort(runs, {}, [](const Run& run) { return run->run; });
    return runs;
  }

  bool has_ready() const { return !ready_.empty(); }
  std::size_t ready_count() const { return ready_.size(); }
  // Whether a run waits for the end of this job, which has begun.
  bool has_follower(const HeldJob& job) const {
    const auto place = job.shared_place();
    return place && !lines_.at(*place).empty();
  }

 private:
  std::deque<Run> ready_;
  // Each place whose run is ready or has begun, with the runs that wait behind that run.
  std::map<wire::Token, std::deque<Run>> lines_;
};

}  // namespace headrace::job
