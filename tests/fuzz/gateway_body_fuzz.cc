// The bodies of the gateway's requests. Each reader accepts a body or refuses it with a message, and
// the parameters of an accepted job survive their way back to a worker.
#include <cstdint>

#include "core/base/check.h"
#include "core/value/value_codec.h"
#include "nodes/json/value_json.h"
#include "tools/gateway/bodies.h"
#include "tools/gateway/body_limits.h"

namespace {

using namespace headrace;

template <typename T>
void check_refusal(const Result<T>& read) {
  if (read) return;
  HEADRACE_CHECK(read.error().code == Code::kInvalid || read.error().code == Code::kForbidden);
  HEADRACE_CHECK(!read.error().message.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view body(reinterpret_cast<const char*>(data), size);
  check_refusal(gateway::read_transaction_body(body));
  check_refusal(gateway::read_workflow_body(body));
  check_refusal(gateway::read_event_body(body));
  check_refusal(gateway::read_request_body(body));
  check_refusal(gateway::read_work_body(body));
  check_refusal(gateway::read_reports_body(body));
  // Only a body with many values is counted, and no input of the fuzzer is that large.
  static const gateway::BodyLimits of_large_body(std::string(100'000, ','),
                                                 gateway::BodyLimits::Subject::kEvent);
  check_refusal(gateway::BodyLimits(of_large_body).check(body));
  const auto job = gateway::read_job_body(body);
  check_refusal(job);
  if (!job || !encode(job->params)) return 0;
  for (const auto keys : {value_json::Keys::kEscaped, value_json::Keys::kPlain}) {
    const auto line = value_json::line(
        {{"topic", "t"}, {"params", value_json::to_typed_json(job->params, keys)}});
    HEADRACE_CHECK(line.find("\u2028") == std::string::npos);
    const auto again = gateway::read_job_body(line);
    HEADRACE_CHECK(again && encode(again->params) == encode(job->params));
  }
  return 0;
}
