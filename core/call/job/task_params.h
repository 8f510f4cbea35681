// Reads the reserved parameters of Python's tasks, as docs/internals/jobs.md describes them.
#pragma once

#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/params.h"

namespace headrace {

inline constexpr const char* kPartsParam = "$parts";
inline constexpr const char* kDigestParam = "#digest";
inline constexpr const char* kOverflowParam = "#payload";

// Whether a task's arguments are in the job's payload.
bool has_arguments_in_payload(const ParamSet& params);
// False for nearly all other jobs, and needs no decoding.
inline bool may_have_arguments_in_payload(BytesView params) {
  return params.find(kPartsParam) != BytesView::npos;
}
// Returns the parameters that such a job would have if they were small. kInvalid.
Result<ParamSet> unpack_arguments(const ParamSet& params, BytesView payload);

// Whether a run of the job `enqueuer` has added this job, and offers its unique key.
bool is_enqueued_by(BytesView params, const JobId& enqueuer);

// Removes the metadata, such as the order of dicts, which may differ in the repeat of an add.
Bytes without_metadata(BytesView params);

}  // namespace headrace
