// Publishing best-effort events and sending requests over a Connection.
#include <utility>

#include "core/event/registration/registration.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "headrace/topic.h"
#include "nodes/client/connection.h"
#include "nodes/control/reply.h"

namespace headrace::client {
namespace {

using Answers = call::Publish::Answers;

constexpr Millis kReplyInTransit{250};

Result<Request> event_request(const OutgoingEvent& event, Answers answers) {
  if (event.options.local) {
    return fail(Code::kInvalid,
                "a client cannot publish a `local` event, because its events go through a node");
  }
  if (auto good = Topic::check(event.topic); !good) return fail(good.error());
  if (event.payload.size() > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "the payload has " + std::to_string(event.payload.size()) +
                                    " bytes, but the limit is " +
                                    std::to_string(limits::kEventPayloadBytes) +
                                    "; store the data elsewhere and send a reference");
  }
  auto params = encode(event.params);
  if (!params) return fail(params.error());
  auto headers = encode_headers(event.options.headers);
  if (!headers) return fail(headers.error());
  const auto timeout = std::clamp(event.timeout, Millis{0}, kLongestTimeout);
  // The timeout of a publish limits the wait for subscribers, which begins at the node.
  auto deadline = runtime::transfer_deadline(timeout + kAnswerTime);
  // At its timeout, the node still has the collected replies to send.
  const Millis grace = answers == Answers::kAll ? kAnswerTime : kReplyInTransit;
  if (answers != Answers::kNone) deadline = runtime::fixed_deadline(timeout + grace);
  Request request{call::Publish{std::string(event.topic), std::move(*params), Bytes(event.payload),
                                timeout, std::move(*headers), answers, event.options.retain},
                  deadline, timeout};
  if (answers != Answers::kNone) request.replies_until = deadline.at() - grace;
  return request;
}

// Decodes the answer of the node's event plane.
template <typename Body>
Result<Body> body_of(const Result<Answer>& answer) {
  if (!answer) return fail(answer.error());
  Body body;
  if (!call::from_body(std::get<Bytes>(*answer), body)) return fail(malformed_answer());
  return body;
}

Result<std::vector<Reply>> replies_of(const Result<Answer>& answer, bool all) {
  auto answers = body_of<std::vector<RawAnswer>>(answer);
  if (!answers) return fail(answers.error());
  if (!all && answers->size() != 1) return fail(malformed_answer());
  return to_replies(std::move(*answers));
}

}  // namespace

Result<Published> Connection::publish(const OutgoingEvent& event) {
  auto request = event_request(event, Answers::kNone);
  if (!request) return fail(request.error());
  return body_of<Published>(ask(std::move(*request)));
}

Result<bool> Connection::try_publish(const OutgoingEvent& event, Then<Published> done) {
  auto request = event_request(event, Answers::kNone);
  if (!request) return fail(request.error());
  return start(
      std::move(*request),
      [done = std::move(done)](const Result<Answer>& answer) { done(body_of<Published>(answer)); },
      {}, {});
}

Result<std::vector<Reply>> Connection::request(const OutgoingEvent& event, bool all) {
  auto question = event_request(event, all ? Answers::kAll : Answers::kFirst);
  if (!question) return fail(question.error());
  return replies_of(ask(std::move(*question)), all);
}

Result<bool> Connection::try_request(const OutgoingEvent& event, bool all,
                                     Then<std::vector<Reply>> done, std::stop_token given_up) {
  auto question = event_request(event, all ? Answers::kAll : Answers::kFirst);
  if (!question) return fail(question.error());
  return start(
      std::move(*question),
      [all, done = std::move(done)](const Result<Answer>& answer) {
        done(replies_of(answer, all));
      },
      {}, given_up);
}

}  // namespace headrace::client
