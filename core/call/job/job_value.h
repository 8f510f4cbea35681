// A JobInfo as named values. The command line's JSON, Python's JobInfo and the events of `$sys.job`
// all take their fields from here. All functions are pure, and any thread may call them.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "headrace/job.h"

namespace headrace {

struct JobOption;

// One field of a JobInfo. It has either a `getter` or an `option`.
struct JobField {
  std::string_view name{};
  Value (*getter)(const JobInfo&) = nullptr;
  const JobOption* option = nullptr;

  // Ids are hex digits. A field that is not set and unlimited attempts are nil.
  Value of(const JobInfo& info) const;
};

// The fields include every option of core/call/job/job_options.h that JobInfo reports.
std::span<const JobField> job_fields();

// The result is a list, because a ParamSet would not keep the order of job_fields().
std::vector<Param> to_value(const JobInfo& info);

}  // namespace headrace
