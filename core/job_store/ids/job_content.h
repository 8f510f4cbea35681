// JobContent: what two adds with one ID must have in common to be the same job. Pure functions.
#pragma once

#include "core/call/job/task_params.h"
#include "core/job_store/record.h"

namespace headrace::job {

struct JobContent {
  std::string_view topic;
  BytesView params;
  std::uint64_t payload_bytes = 0;
  // Each of the other fields counts only if both adds have it.
  BytesView payload{}, content_digest{}, request_digest{};
  std::optional<std::uint32_t> parts{};

  bool matches(const JobContent& other) const {
    const auto agree = [](BytesView a, BytesView b) { return a.empty() || b.empty() || a == b; };
    return topic == other.topic && payload_bytes == other.payload_bytes &&
           agree(content_digest, other.content_digest) &&
           agree(request_digest, other.request_digest) &&
           (!parts || !other.parts || parts == other.parts) &&
           // The maps of packed arguments may come in another order.
           (agree(payload, other.payload) ||
            (payload_bytes > kPayloadInRow && may_have_arguments_in_payload(params))) &&
           (params == other.params || without_metadata(params) == without_metadata(other.params));
  }
};

inline JobContent content_of(const NewJob& job) {
  return {job.topic,
          job.params,
          job.payload.size(),
          job.payload,
          job.extras->content_digest,
          job.extras->request_digest,
          job.step->wait ? job.step->wait->parts : 0};
}

inline JobContent content_of(const Job& job) {
  // A job forgets its parts when it returns a workflow, or moves away.
  const bool knows_parts = job.wait->mode != PartsMode::kTakeOver && !job.extended->moved;
  return {job.topic,
          job.params,
          job.payload_bytes,
          job.payload.size() == job.payload_bytes ? BytesView(job.payload) : BytesView{},
          job.extras->content_digest,
          job.extras->request_digest,
          knows_parts ? std::optional(job.wait->parts) : std::nullopt};
}

}  // namespace headrace::job
