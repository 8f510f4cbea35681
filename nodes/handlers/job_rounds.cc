#include "nodes/handlers/job_rounds.h"

#include <utility>
#include <variant>

namespace headrace::runtime {

Result<JobInfo> to_info(Result<Answer> answer) {
  if (!answer) return fail(answer.error());
  return std::get<JobInfo>(std::move(*answer));
}

}  // namespace headrace::runtime
