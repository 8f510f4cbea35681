// Decides whether a new job with a known ID is a repeat of the job that has this ID.
#pragma once

#include "core/job/owner/lifecycle/add_request.h"
#include "core/job_store/ids/tombstones.h"

namespace headrace::job {

inline Result<void> check_content(const NewJob& job, const JobContent& known) {
  if (content_of(job).matches(known)) return {};
  // The message does not name the other job's topic, which the caller may not be allowed to see.
  const char* compared = job.extras->request_digest.empty()
                             ? "topic, parameters, payload or parts"
                             : "topic, parameters, payload, options or parts";
  return fail(Code::kInvalid,
              "the id " + job.id->hex() + " belongs to a job whose " + compared +
                  " differ from this job's: give each job its own id or idempotency key");
}

// `known` is 0 if only the ID of the other job is left.
inline Result<void> check_fingerprint(const NewJob& job, std::uint32_t known) {
  if (known == 0 || has_fingerprint(content_of(job), known)) return {};
  return fail(Code::kInvalid,
              "the id " + job.id->hex() +
                  " belongs to a job that has moved or is past its retention, and whose topic, "
                  "parameters, payload or parts differ from this job's: give each job its own id "
                  "or idempotency key");
}

// Fails with kInvalid unless `job` is a repeat of the stored job that has its ID.
inline Result<void> check_repeat(const NewJob& job, const Job& stored) {
  return stored.purged ? check_fingerprint(job, fingerprint(stored))
                       : check_content(job, content_of(stored));
}

// Takes over the IDs that other owners have found.
inline Result<void> note_repeats_elsewhere(AddRequest& add) {
  for (const auto& [index, match] : add.inquiry->matches) {
    if (!match.has_id || !add.jobs[index].id || !add.known.insert(index).second) continue;
    auto same = check_fingerprint(add.jobs[index], match.fingerprint);
    if (!same) same = add.refuse(index, same.error());
    if (!same) return same;
  }
  return {};
}

}  // namespace headrace::job
