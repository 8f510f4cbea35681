// What the facade asks of other nodes' callbacks.
#include <future>
#include <utility>

#include "nodes/control/reply.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

Result<std::vector<Reply>> Runtime::request(std::string_view topic, const ParamSet& params,
                                            BytesView payload, Millis timeout, bool all,
                                            const PublishOptions& options) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  if (options.local) return fail(Code::kInvalid, "a request can't be `local`");
  const auto encoded = encode(params);
  if (!encoded) return fail(encoded.error());
  const auto headers = encode_headers(options.headers);
  if (!headers) return fail(headers.error());
  // A callback that waits keeps its thread, and the answer may need one: another takes its place.
  Workers::Reservation another;
  if (callbacks_.on_worker()) {
    auto reserved = callbacks_.reserve(1);
    if (!reserved) return fail(reserved.error());
    another = std::move(*reserved);
  }
  using Answers = Result<std::vector<RawAnswer>>;
  const auto promise = std::make_shared<std::promise<Answers>>();
  auto answers = promise->get_future();
  const auto number = plane_->request(
      topic, *encoded, payload, timeout, all,
      [promise](Answers told) { promise->set_value(std::move(told)); }, {*headers},
      plane_->verdicts(topic, *encoded, payload, {*headers}));
  if (!wait_for(answers)) {
    plane_->forget_request(number);
    return fail(Code::kTimeout, "the wait was interrupted");
  }
  auto told = answers.get();
  if (!told) return fail(told.error());
  return to_replies(std::move(*told));
}

}  // namespace headrace::runtime
