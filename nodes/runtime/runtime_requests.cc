// What the facade asks of other nodes' callbacks.
#include <future>
#include <utility>

#include "nodes/control/on_stop.h"
#include "nodes/control/reply.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

Result<std::uint64_t> Runtime::begin_request(const OutgoingEvent& event, bool all,
                                             OpenRequests::Done done) {
  if (auto able = usable_for_events(); !able) return fail(able.error());
  if (event.options.local) return fail(Code::kInvalid, "a request can't be `local`");
  const auto encoded = encode(event.params);
  if (!encoded) return fail(encoded.error());
  const auto headers = encode_headers(event.options.headers);
  if (!headers) return fail(headers.error());
  return plane_->request(event.topic, *encoded, event.payload, event.timeout, all, std::move(done),
                         {*headers}, plane_->verdicts(event.topic, *encoded, event.payload, {*headers}));
}

Result<bool> Runtime::try_request(const OutgoingEvent& event, bool all,
                                  Then<std::vector<Reply>> done, std::stop_token given_up) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  // The outcome passes through the DoneQueue, whose callbacks all run before the node has closed.
  const auto held = done_.hold();
  if (board_.closed()) return fail(Code::kClosed, "the node is closed");
  struct Open {
    Then<std::vector<Reply>> done;
    std::atomic<bool> has_ended{false};
    control::OnStop on_stop;
  };
  const auto open = std::make_shared<Open>();
  open->done = std::move(done);
  const auto finish = [this](const std::shared_ptr<Open>& request, Result<std::vector<Reply>> replies) {
    const auto until_posted = done_.hold();
    if (request->has_ended.exchange(true)) return;
    done_.post([request, replies = std::move(replies)]() mutable {
      std::exchange(request->done, nullptr)(std::move(replies));
    });
  };
  const auto number = begin_request(event, all, [this, open, finish](Result<std::vector<RawAnswer>> answers) {
    finish(open, board_.with_refused_node(std::move(answers)).map(to_replies));
  });
  if (!number) return fail(number.error());
  open->on_stop.watch(given_up, [node = weak_from_this(), weak = std::weak_ptr(open), finish, id = *number] {
    const auto request = weak.lock();
    const auto self = request ? node.lock() : nullptr;
    if (!self || !self->usable()) return;
    finish(request, fail(control::cancelled_wait()));
    self->plane_->forget_request(id);
  });
  return true;
}

Result<std::vector<Reply>> Runtime::request(const OutgoingEvent& event, bool all) {
  if (auto ours = usable(); !ours) return fail(ours.error());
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
  const auto number =
      begin_request(event, all, [promise](Answers told) { promise->set_value(std::move(told)); });
  if (!number) return fail(number.error());
  if (!wait_for(answers)) {
    plane_->forget_request(*number);
    return fail(Code::kTimeout, "the wait was interrupted");
  }
  auto told = board_.with_refused_node(answers.get());
  if (!told) return fail(told.error());
  return to_replies(std::move(*told));
}

}  // namespace headrace::runtime
