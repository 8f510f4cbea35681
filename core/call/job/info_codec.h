// JobInfo in the replies of calls.
#pragma once

#include <vector>

#include "core/wire/codec.h"
#include "headrace/job.h"

namespace headrace::call {

Bytes encode_infos(const std::vector<JobInfo>& infos);
Error result_too_large(const JobId& job, std::size_t result_bytes);
// Encodes a list of one job. kFull: the job's result is larger than `result_bytes`.
Result<Bytes> encode_info(const JobInfo& info, std::size_t result_bytes);
std::vector<JobInfo> read_infos(wire::Reader& in);

}  // namespace headrace::call
