// Decides whether a new job with a known ID is a repeat of the job that has this ID.
#pragma once

#include "core/call/job/task_params.h"
#include "core/job/owner/lifecycle/add_request.h"
#include "core/job_store/tombstones.h"

namespace headrace::job {

// Two adds with one ID are the same job only if these fields are equal too.
struct JobContent {
  std::string_view topic;
  BytesView params;
  std::uint64_t payload_bytes = 0;
  BytesView request_digest{};  // Counts only if both adds have one.
  bool operator==(const JobContent& other) const {
    return topic == other.topic && payload_bytes == other.payload_bytes &&
           (request_digest == other.request_digest || request_digest.empty() ||
            other.request_digest.empty()) &&
           (params == other.params || without_metadata(params) == without_metadata(other.params));
  }
};

inline JobContent content_of(const NewJob& job) {
  return {job.topic, job.params, job.payload.size(), job.extras->request_digest};
}
inline JobContent content_of(const Job& job) {
  return {job.topic, job.params, job.payload_bytes, job.extras->request_digest};
}

inline Result<void> check_content(const NewJob& job, const JobContent& known) {
  if (content_of(job) == known) return {};
  // The message does not name the other job's topic, which the caller may not be allowed to see.
  const char* compared = job.extras->request_digest.empty()
                             ? "topic, parameters or payload"
                             : "topic, parameters, payload, options or parts";
  return fail(Code::kInvalid,
              "the id " + job.id->hex() + " belongs to a job whose " + compared +
                  " differ from this job's: give each job its own id or idempotency key");
}

// `known` is 0 if only the ID of the other job is left.
inline Result<void> check_fingerprint(const NewJob& job, std::uint32_t known) {
  if (known == 0 || fingerprint(job.topic, job.params, job.payload.size()) == known) return {};
  return fail(Code::kInvalid,
              "the id " + job.id->hex() +
                  " belongs to a job that has moved or is past its retention, and whose topic, "
                  "parameters or payload differ from this job's: give each job its own id or "
                  "idempotency key");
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
