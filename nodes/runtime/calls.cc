#include "nodes/runtime/calls.h"

#include <utility>

#include "core/call/joined_adds.h"

namespace headrace::runtime {

CallNumber Calls::open(Waiter waiter) {
  std::vector<Waiter> alone;
  alone.push_back(std::move(waiter));
  return open(std::move(alone));
}

CallNumber Calls::open(std::vector<Waiter> adders) {
  if (adders.front().adds) adds_ += adders.size();
  waiting_.emplace(++last_, std::move(adders));
  return last_;
}

std::vector<Waiter> Calls::close(CallNumber call) {
  auto found = waiting_.extract(call);
  if (!found) return {};
  if (found.mapped().front().adds) adds_ -= found.mapped().size();
  return std::move(found.mapped());
}

void Calls::answer(AnswerCall&& whole) {
  auto waiters = close(whole.call);
  if (waiters.size() == 1) return answer(std::move(waiters.front()), std::move(whole.answer));
  for (std::size_t i = 0; i < waiters.size(); ++i)
    answer(std::move(waiters[i]), call::single_answer(whole.answer, i));
}

void Calls::answer(Waiter&& waiter, Result<Answer>&& answer) {
  if (!waiter.on_worker) return waiter.callback(std::move(answer));
  for_workers_.push_back({std::move(waiter.callback), std::move(answer), waiter.bytes, waiter.placed});
}

void Calls::end(std::vector<AnswerCall> answers, const Error& why) {
  for (auto& whole : answers) {
    const auto found = waiting_.find(whole.call);
    if (found == waiting_.end() || found->second.size() != whole.unsure.size()) {
      answer(std::move(whole));
      continue;
    }
    auto id = whole.unsure.begin();  // each needs its own, to add it again
    for (auto& waiter : close(whole.call)) {
      // A job without an id was refused.
      answer(std::move(waiter), fail(id->is_zero() ? why : unknown_outcome({*id}, why.message)));
      ++id;
    }
  }
  while (!waiting_.empty()) answer({waiting_.begin()->first, fail(why)});
}

}  // namespace headrace::runtime
