#include "headrace/part_reader.h"

#include <algorithm>
#include <thread>

#include "core/base/answer_time.h"
#include "core/call/fields.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace {
namespace {

Result<JobPart> to_job_part(PartOutcome outcome) {
  JobPart part{.index = outcome.index,
               .id = outcome.id,
               .state = outcome.state,
               .finished = outcome.finished};
  if (!outcome.retried_as.is_zero()) part.retried_as = outcome.retried_as;
  if (outcome.state != JobState::kSucceeded) {
    part.error = std::move(outcome.body);
  } else if (!outcome.body.empty()) {
    auto result = decode_value(outcome.body, limits::kResultBytes);
    if (!result) return fail(result.error());
    part.result = std::move(*result);
  }
  return part;
}

// An owner that restarts should not cost the parent an attempt.
Result<Bytes> ask_for_parts(control::Line ask, const call::ReadParts& read) {
  constexpr Millis kPause{100};
  const auto deadline = runtime::deadline_after(runtime::mono_now(), length_of(ask.timeout));
  for (;; std::this_thread::sleep_for(kPause)) {
    auto body = ask(read);
    const auto left = deadline - runtime::mono_now();
    if (body || body.error().code != Code::kUnreachable || left <= kPause || runtime::interrupted())
      return body;
    if (is_from_progress(ask.timeout)) continue;
    ask.timeout = std::min(ask.timeout, std::chrono::ceil<Millis>(left));
  }
}

Result<call::ReadParts::Page> read_part_page(const control::Line& ask,
                                             const call::ReadParts& read) {
  const auto body = ask_for_parts(ask, read);
  if (!body) return fail(body.error());
  call::ReadParts::Page page;
  if (!call::from_bytes(*body, page) || page.next <= read.from)
    return fail(Code::kProtocol, "the owner's list of parts is malformed");
  return page;
}

}  // namespace

Result<PartPage> PartReader::page(std::size_t from, Millis timeout) const {
  PartPage page{.total = size()};
  if (from >= size()) return page;
  call::ReadParts call{parent_.owner, parent_.number, static_cast<std::uint32_t>(from)};
  call.for_run = parent_.complete;
  auto answer = read_part_page({target_, timeout}, call);
  if (!answer) return fail(answer.error());
  call::ReadParts::Page& read = *answer;
  if (parent_.complete && (read.total != size() || read.outcomes.size() != read.next - from))
    return fail(Code::kNotFound, "the job's store no longer has the outcomes of all its parts");
  if (read.next < size()) page.next = read.next;
  page.parts.reserve(read.outcomes.size());
  for (PartOutcome& outcome : read.outcomes) {
    auto part = to_job_part(std::move(outcome));
    if (!part) return fail(part.error());
    page.parts.push_back(std::move(*part));
  }
  return page;
}

Result<std::vector<JobPart>> PartReader::all(Millis timeout) const {
  std::vector<JobPart> parts;
  if (parent_.complete) parts.reserve(size());
  for (std::optional<std::size_t> from = 0; from;) {
    auto next = page(*from, timeout);
    if (!next) return fail(next.error());
    std::ranges::move(next->parts, std::back_inserter(parts));
    from = next->next;
  }
  return parts;
}

}  // namespace headrace
