#include "headrace/part_reader.h"

#include <algorithm>

#include "core/call/fields.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/poll.h"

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
Result<Bytes> ask_for_parts(const std::weak_ptr<CallTarget>& weak, const call::ReadParts& read,
                            Deadline deadline) {
  for (runtime::Poll poll(Millis{100}, deadline.at());;) {
    const auto target = weak.lock();
    if (!target) return fail(Code::kClosed, "the node is closed");
    auto body = ask(*target, read,
                    deadline.is_fixed() ? runtime::fixed_deadline(poll.left())
                                        : runtime::transfer_deadline(deadline.patience()));
    if (body || body.error().code != Code::kUnreachable || !poll.pause()) return body;
  }
}

}  // namespace

Result<PartPage> PartReader::page(std::size_t from, Millis timeout) const {
  const auto target = target_.lock();
  Deadline deadline = target ? target->deadline_for(timeout) : Deadline();
  // The wait for an offline owner ends at the timeout, even if that is less than a second.
  if (deadline.is_fixed()) deadline = deadline_after(runtime::mono_now(), timeout);
  return control::read_parts(*this, from, deadline);
}

Result<PartPage> control::read_parts(const PartReader& reader, std::size_t from,
                                     Deadline deadline) {
  const PartReader::Parent& parent = reader.parent_;
  PartPage page{.total = parent.parts};
  if (from >= parent.parts) return page;
  call::ReadParts call{parent.owner, parent.number, static_cast<std::uint32_t>(from)};
  call.for_run = parent.complete;
  const auto body = ask_for_parts(reader.target_, call, deadline);
  if (!body) return fail(body.error());
  call::ReadParts::Page read;
  if (!call::from_bytes(*body, read) || read.next <= from)
    return fail(Code::kProtocol, "the owner's list of parts is malformed");
  if (parent.complete && (read.total != parent.parts || read.outcomes.size() != read.next - from))
    return fail(Code::kNotFound, "the job's store no longer has the outcomes of all its parts");
  if (read.next < parent.parts) page.next = read.next;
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
