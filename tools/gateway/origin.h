// Origin: what the HTTP headers of a request add to its jobs and events. One thread.
#pragma once

#include "tools/gateway/bodies.h"
#include "tools/gateway/request.h"

namespace headrace::gateway {

class Origin final {
 public:
  static Result<Origin> of(const Request& request);

  // Each continues the trace, and derives a missing ID from the Idempotency-Key. The first two
  // return the job's JobExtras::request_digest, which is empty without a key.
  Bytes apply(JobSpec& job);
  Bytes apply(Workflow& workflow);
  void apply(DurableEvent& event);

  Result<PublishOptions> best_effort_options(const DurableEvent& event) const;

 private:
  template <typename Id>
  void derive_id(std::optional<Id>& id);

  Headers trace_;
  Bytes seed_;  // Empty without an Idempotency-Key.
  std::size_t items_ = 0;
};

}  // namespace headrace::gateway
