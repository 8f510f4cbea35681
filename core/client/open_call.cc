#include "core/client/open_call.h"

#include <utility>

#include "core/call/joined_adds.h"
#include "headrace/limits/fields.h"

namespace headrace::client {
namespace {

// Whether the owner may accept a later copy of a call that it has refused with `code`.
bool may_pass_later(Code code) {
  return code == Code::kFull || code == Code::kTimeout || code == Code::kUnreachable ||
         code == Code::kClosed || code == Code::kNoStore || code == Code::kStore;
}

// A refusal covers only the copy of the call that went through the current connection.
Result<Answer> allow_for_other_copy(const OpenCall& call, Result<Answer> answer) {
  const bool may_arrive_late = call.left_at_other_node || call.left_in_connection;
  if (answer || !may_arrive_late || !call::changes(call.request.call) ||
      !may_pass_later(answer.error().code))
    return answer;
  return fail(call.error(true,
                         "the call may still arrive through the client's previous connection, "
                         "and its repeat was refused: " +
                             answer.error().message));
}

}  // namespace

Error OpenCall::error(bool online, const std::string& why) const {
  const call::Any& call = request.call;
  if (!sent || (!call::changes(call) && request.repeatable()))
    return {online ? Code::kTimeout : Code::kUnreachable, why};
  if (const auto* add = std::get_if<call::AddJobs>(&call)) {
    const auto first = "job " + add->jobs.front().id->hex();
    if (add->jobs.size() > 1 && !add->joined) {
      return {Code::kOutcomeUnknown,
              first + " and the rest of its batch may or may not have been stored, all or none: " +
                  why + "; a repeat creates no duplicates only if each job has the same id again"};
    }
    return {Code::kOutcomeUnknown,
            first + " may or may not have been stored: " + why +
                "; add it again with the same id, which creates no duplicate"};
  }
  if (const auto* change = std::get_if<call::ChangeSetting>(&call)) {
    return {Code::kOutcomeUnknown, "setting " + change->name +
                                       " may or may not have been changed: " + why +
                                       "; it is safe to repeat the change"};
  }
  if (call::changes(call))
    return {Code::kOutcomeUnknown, "the change may or may not have been made: " + why};
  return {Code::kOutcomeUnknown, "the event may or may not have been published: " + why};
}

void Completion::deliver(WallTime now, Invoke invoke) {
  auto whole = answer ? std::move(*answer) : decode_answer(now, call.request.call, body);
  if (call.adders.empty())
    return invoke(call.request.done, allow_for_other_copy(call, std::move(whole)));
  const auto& jobs = std::get<call::AddJobs>(call.request.call).jobs;
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    auto single = allow_for_other_copy(call, call::single_answer(whole, i));
    if (!single && single.error().code == Code::kOutcomeUnknown) {
      // The error of the joined call names the first job.
      std::string& message = single.error().message;
      const auto first = jobs.front().id->hex();
      if (const auto at = message.find(first); at != std::string::npos)
        message.replace(at, first.size(), jobs[i].id->hex());
    }
    invoke(call.adders[i], std::move(single));
  }
}

Error malformed_answer() {
  return {Code::kProtocol,
          "the node's answer is malformed; check that the node runs a compatible version of "
          "Headrace"};
}

Result<Answer> decode_answer(WallTime now, const call::Any& call, BytesView body) {
  return std::visit(
      [&](const auto& question) -> Result<Answer> {
        typename std::decay_t<decltype(question)>::Answer answer;
        if (!call::from_body(body, {limits::kResultBytes, now}, answer))
          return fail(malformed_answer());
        if constexpr (std::is_same_v<decltype(question), const call::AddJobs&>) {
          if (answer.ids.size() != question.jobs.size()) return fail(malformed_answer());
        }
        return Answer(std::move(answer));
      },
      call);
}

}  // namespace headrace::client
