// ContentDigest: computes JobExtras::content_digest for a job, or for a workflow with its parts.
//
// The digest covers what an owner cannot compare later: the payload, which is deleted at the job's
// success, and the parts. It is stored, so it must never change. The caller's thread computes it.
#pragma once

#include "core/base/digest.h"
#include "core/call/job/new_job.h"

namespace headrace {

class ContentDigest final {
 public:
  explicit ContentDigest(const NewJob& job) { add_payload(job); }

  // `distance` is that of WorkflowStep, and gives the shape of the tree.
  void add_part(std::uint32_t distance, const NewJob& part);
  Bytes finish() { return digest_.finish(); }

 private:
  void add_payload(const NewJob& job);
  void add_value(const Value& value);

  Digest digest_;
};

}  // namespace headrace
