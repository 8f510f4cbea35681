#include "core/job/owner/staging/result_stager.h"

#include "core/base/invariant.h"
#include "headrace/limits/node.h"

namespace headrace::job {

bool ResultStager::is_current(const NodeId& from, const wire::JobDone& done) {
  const ActiveJob* active = active_.find_current({done.job_number, done.token});
  return active != nullptr && active->job->stored() && active->job->dispatch->consumer == from;
}

bool ResultStager::has_result_of(const wire::Token& dispatch) const {
  return std::ranges::any_of(held_, [&](const Held& held) { return held.done.token == dispatch; });
}

bool ResultStager::take(const Now& now, const NodeId& from, const wire::JobDone& done,
                        Bytes& result) {
  if (result.size() < kPieceBytes || done.outputs > 0 ||
      static_cast<JobEnd::Kind>(done.end) != JobEnd::Kind::kOk || !is_current(from, done))
    return false;
  // The worker repeats the result until it is acknowledged, and a copy must not overtake the
  // pieces.
  if (has_result_of(done.token)) return true;
  std::size_t bytes = result.size();
  for (const Held& held : held_) bytes += held.result.bytes.size();
  // A slow disk must not fill the memory with results that wait.
  if (bytes > limits::kUnwrittenBytes) return false;
  Held& held = held_.emplace_back(
      Held{from, done, Bytes(done.notes), {done.job_number, std::move(result)}, now.mono});
  // The views in `done` point into the message, which is gone after this turn.
  held.done.result = held.result.bytes;
  held.done.notes = held.notes;
  held.done.error = held.done.traceback = {};
  return true;
}

void ResultStager::end_turn(Turn& turn) {
  if (held_.empty()) return;
  pacer_.end_turn(turn);
  Held& held = held_.front();
  StagedResult& result = held.result;
  // Further pieces could overwrite the result of a later run. The completion is still passed on, so
  // that the worker gets its answer.
  if (!result.is_discarded && is_current(held.from, held.done)) {
    if (turn.mono < pacer_.next_write(held.since)) return;
    staged_.result = &result;
    pacer_.on_slice(turn, WritePacer::Work::kResult,
                    put_piece(turn, keys::result(result.job), result.pieces++, result.bytes));
    if (!result.is_written()) return;
  }
  completions_.on_done(turn, held.from, held.done);
  staged_.before_change(turn, result.job);  // Erases the pieces of a refused completion.
  staged_.result = nullptr;
  held_.pop_front();
}

void ResultStager::invariants() const {
  std::set<wire::Token> dispatches;
  std::size_t bytes = 0;
  for (const Held& held : held_) {
    const StagedResult& result = held.result;
    bytes += result.bytes.size();
    HEADRACE_INVARIANT(dispatches.insert(held.done.token).second,
                       "A repeated result is staged only once.");
    HEADRACE_INVARIANT((staged_.result == &result) == (result.pieces > 0 && !result.is_discarded),
                       "The journal knows the result that has rows, and no other result.");
    HEADRACE_INVARIANT(!result.is_claimed, "A staged result finishes its job within one turn.");
  }
  HEADRACE_INVARIANT(!held_.empty() || staged_.result == nullptr,
                     "The journal forgets a result that has been passed on.");
  HEADRACE_INVARIANT(bytes <= limits::kUnwrittenBytes, "Staged results stay within their limit.");
}

}  // namespace headrace::job
