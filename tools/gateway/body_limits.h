// BodyLimits: refuses a body with too many values before they take memory. A parsed value takes
// about 20 times the memory of the shortest text for it. One thread.
#pragma once

#include <string_view>

#include "headrace/error.h"
#include "headrace/limits/gateway.h"

namespace headrace::gateway {

class BodyLimits final {
 public:
  // Events have a lower limit for their parameters than jobs.
  enum class Subject : char { kJobs, kEvent };

  BodyLimits(std::string_view body, Subject subject);

  // `json` is the body or one of its lines. Leaves errors of syntax to the parser. kInvalid.
  Result<void> check(std::string_view json);

 private:
  const bool is_small_;
  const Subject subject_;
  std::size_t values_left_ = limits::kGatewayBodyValues;
};

}  // namespace headrace::gateway
