// Joined adds whose jobs cannot go the same way. Each job then gets a call of its own, under a
// ticket that the joined call has reserved, so the jobs keep their place among the caller's adds.
// The joined call stays open and collects the answers.
#include <algorithm>
#include <utility>

#include "core/call/joined_adds.h"
#include "core/router/authorize.h"
#include "core/router/call_router.h"

namespace headrace {

void CallRouter::split(Ticket ticket, call::AddJobs add, const TakeSingle& take) {
  const std::size_t count = add.jobs.size();
  PendingCalls::Entry& joined = pending_calls_.at(ticket);
  joined.ids.clear();
  for (const NewJob& job : add.jobs) joined.ids.push_back(job.id.value_or(JobId{}));
  pending_calls_.split(ticket);
  for (std::size_t i = 0; i < count; ++i) {
    call::Any single = call::single_add(add, i);
    take(ticket + 1 + i, single);
  }
}

// Returns false if the call can go on as it is.
bool CallRouter::split_if_refused(Ticket ticket, call::Any& call) {
  call::AddJobs& add = std::get<call::AddJobs>(call);
  const Caller& caller = pending_calls_.at(ticket).caller;
  if (caller.kind == Caller::Kind::kProgram) return false;
  if (!pending_calls_.has_refused_part(caller) && check_new(add.jobs) && may_call(caller, call))
    return false;
  split(ticket, std::move(add), [this, ticket](Ticket part, call::Any& single) {
    const Error* why = pending_calls_.refused(pending_calls_.at(part).caller, part - ticket);
    why != nullptr ? close_call(part, fail(*why)) : admit(part, single);
  });
  return true;
}

// This node's own store answers a repeat of its jobs, and the owner gets the other jobs.
bool CallRouter::split_if_partly_stored(Ticket ticket, call::AddJobs& add) {
  if (!add.repeat || store_ == nullptr || !forwards_adds()) return false;
  const auto is_here = [this](const NewJob& job) {
    return job.id && store_->has_added_lately(*job.id);
  };
  if (std::ranges::none_of(add.jobs, is_here)) return false;
  split(ticket, std::move(add), [this](Ticket part, call::Any& single) { dispatch(part, single); });
  return true;
}

void CallRouter::collect(Ticket ticket, Ticket part, const Result<Answer>& answer) {
  PendingCalls::Entry* joined = pending_calls_.find(ticket);
  if (joined == nullptr) return;
  Added& all = joined->split->answer;
  const std::size_t index = part - ticket - 1;
  if (answer) {
    const auto& one = std::get<Added>(*answer);
    all.ids[index] = one.ids.front();
    all.level = std::max(all.level, one.level);
    if (one.existed(0)) all.existing.push_back(index);
    if (one.is_repeat(0)) all.repeats.push_back(index);
  } else {
    all.refused.push_back({index, answer.error()});
  }
  if (--joined->split->unanswered > 0) return;
  std::ranges::sort(all.existing);
  std::ranges::sort(all.repeats);
  close_call(ticket, std::move(all));
}

}  // namespace headrace
