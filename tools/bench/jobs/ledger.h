// The jobs that a measurement adds, and what becomes of each: that none is lost and none has two
// outcomes. Their handlers must return something that no other run returns, so that a second
// outcome differs from the first.
//
// Used by one thread; blocks as what it was made with does.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/value.h"

namespace headrace::bench {

class Ledger final {
 public:
  using Add = std::function<Result<JobId>(JobSpec)>;
  using Look = std::function<Result<JobInfo>(const JobId&)>;
  Ledger(Add add, Look look) : add_(std::move(add)), look_(std::move(look)) {}

  std::size_t size() const { return jobs_.size(); }
  Result<void> add(JobSpec spec);
  // Notes the outcomes, oldest job first, up to one that has none. True: all have one.
  Result<bool> read_on();
  // Looks at all once more. kInternal: some have not succeeded, or no longer with what was noted.
  Result<void> audit() const;
  // From the add to the outcome, by the owner's clock, of those noted.
  Micros slowest() const { return slowest_; }

 private:
  Add add_;
  Look look_;
  std::vector<JobId> jobs_;
  std::vector<Value> outcomes_;  // of the first jobs
  Micros slowest_{0};
};

}  // namespace headrace::bench
