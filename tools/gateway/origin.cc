// Later releases must derive the same IDs and digests.
#include "tools/gateway/origin.h"

#include "core/call/fields.h"
#include "core/call/workflow/item.h"
#include "nodes/daemon/trace_context.h"

namespace headrace::gateway {
namespace {

bool is_trace_header(std::string_view name) {
  return name == "traceparent" || name == "tracestate" || name == "baggage";
}

// A tracing library gives each repeat of a request a span of its own.
void erase_trace(JobSpec& job) {
  std::erase_if(job.headers, [](const auto& header) { return is_trace_header(header.first); });
}

void erase_trace(Workflow& workflow) {
  erase_trace(workflow.job);
  if (workflow.on_error) erase_trace(*workflow.on_error);
  for (Workflow& part : workflow.parts) erase_trace(part);
}

// The encoded form is the same for all spellings of a request. The add reports an invalid job.
Bytes digest_of(JobSpec spec) {
  erase_trace(spec);
  Bytes encoded;
  const auto id = spec.id;
  if (auto job = to_new_job(std::move(spec), id)) call::Put::whole(encoded, *job);
  return hash_of_secret(encoded).substr(0, kRequestDigestBytes);
}

Bytes digest_of(Workflow workflow) {
  erase_trace(workflow);
  Bytes encoded;
  static_cast<void>(append_workflow(encoded, std::move(workflow), WorkflowOrigin::kAdded));
  return hash_of_secret(encoded).substr(0, kRequestDigestBytes);
}

}  // namespace

Result<Origin> Origin::of(const Request& request) {
  const HttpRequest& http = request.exchange->request();
  Origin origin;
  for (const auto& [name, value] : http.headers) {
    if (is_trace_header(name)) {
      std::string& list = origin.trace_[name];
      list.append(list.empty() ? "" : ",").append(value);
    } else if (name == "idempotency-key") {
      if (value.empty() || value.size() > limits::kJobKeyBytes || !origin.seed_.empty()) {
        return fail(Code::kInvalid, "give one header Idempotency-Key with 1 to " +
                                        std::to_string(limits::kJobKeyBytes) + " bytes");
      }
      // The holder of another token cannot predict these IDs, and so cannot take them first.
      origin.seed_ = hash_of_secret(request.token->entry().hash + http.path + '\n' + value);
    }
  }
  return origin;
}

template <typename Id>
void Origin::derive_id(std::optional<Id>& id) {
  const auto position = items_++;
  if (!id && !seed_.empty()) id = Id::from_raw(hash_of_secret(seed_ + std::to_string(position)));
}

Bytes Origin::apply(JobSpec& job) {
  derive_id(job.id);
  Bytes digest = seed_.empty() ? Bytes() : digest_of(job);
  daemon::continue_trace(trace_, job.headers);
  return digest;
}

Bytes Origin::apply(Workflow& workflow) {
  derive_id(workflow.job.id);
  Bytes digest = seed_.empty() ? Bytes() : digest_of(workflow);
  continue_trace(trace_, workflow);
  return digest;
}

void Origin::apply(DurableEvent& event) {
  derive_id(event.id);
  daemon::continue_trace(trace_, event.headers);
}

Result<PublishOptions> Origin::best_effort_options(const DurableEvent& event) const {
  if (!seed_.empty()) {
    return fail(Code::kInvalid,
                "a best-effort event or a request cannot be deduplicated; leave out the header "
                "Idempotency-Key, or publish a durable event");
  }
  PublishOptions options{event.headers, event.retain};
  daemon::continue_trace(trace_, options.headers);
  return options;
}

}  // namespace headrace::gateway
