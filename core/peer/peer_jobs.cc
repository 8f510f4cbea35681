// Calls about jobs: this node answers them if it has a store, else the owner that it has chosen.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/job/job_owner.h"
#include "core/peer/peer.h"
#include "headrace/limits.h"

namespace headrace {
namespace {

// The answer to a part of an add.
Bytes jobs_here(std::size_t count) {
  Bytes body;
  wire::Writer(body).u64(count);
  return body;
}

}  // namespace

void Peer::serve(const Now& now, Ticket ticket, call::AddJobs& call) {
  Desk::Entry& open = desk_.at(ticket);
  if (open.caller.kind != Caller::Kind::kProgram) {
    for (const auto& job : call.jobs) {
      if (auto good = check_new(job); !good) return close_call(ticket, fail(good.error()));
    }
  }
  if (call.jobs.empty()) return close_call(ticket, fail(Code::kInvalid, "an add without jobs"));
  open.adds = true;
  for (auto& job : call.jobs) {
    if (!job.id && !owner_) job.id = random_id<JobId>(random_);
    if (job.id) open.ids.push_back(*job.id);
  }
  if (!owner_ && needs_parts(call)) open.part = 0;
  if (!owner_) return forward(now, ticket, std::move(call));
  add_here(now, ticket, std::move(call));
}

void Peer::add_here(const Now& now, Ticket ticket, call::AddJobs add) {
  // The program's own calls are bounded where it makes them.
  if (Desk::Entry& open = desk_.at(ticket); open.caller.kind != Caller::Kind::kProgram) {
    for (const auto& job : add.jobs) open.bytes += call::bytes_of(job);
    for_adds_.take(open.bytes);
  }
  owner_->add(at(now), std::move(add.jobs), add.repeat,
              [this, ticket](Result<std::vector<JobId>> ids, Level level) {
                const auto* open = desk_.find(ticket);
                if (open == nullptr) return;  // the program's, which has waited long enough
                for_adds_.hand_on(open->bytes);
                if (!ids) return close_call(ticket, fail(ids.error()));
                if (open->part)
                  return close_call(ticket, jobs_here(ids->size()), turn_.after(level));
                close_call(ticket, Added{std::move(*ids), level}, turn_.after(level));
              });
}

void Peer::serve(const Now& now, Ticket ticket, call::AddPart& call) {
  for (const auto& job : call.jobs) {
    if (auto good = check_new(job); !good) return close_call(ticket, fail(good.error()));
  }
  const auto here = parts_.take(now.mono, desk_.at(ticket).caller, call);
  if (!here) return close_call(ticket, fail(here.error()));
  // "None" must not overtake the "all" of an add whose last part was repeated while it waited for its sync.
  if (*here < call.total)
    return close_call(ticket, jobs_here(*here), *here == 0 ? turn_.after(Level::kDisk) : After{});
  desk_.at(ticket).part = *here;
  add_here(now, ticket, {call.look_up, std::move(call.jobs)});
}

void Peer::serve(const Now& now, Ticket ticket, call::GetJob& call) {
  desk_.at(ticket).caller.result_bytes = call.result_bytes;
  if (owner_) return look_at(now, ticket, call.id);
  forward(now, ticket, call::GetJob{call.id});
}

void Peer::serve(const Now& now, Ticket ticket, call::FindJobs& call) {
  call.filter.limit = std::min(call.filter.limit, limits::kFindLimit);
  if (!owner_) return forward(now, ticket, std::move(call));
  const bool own = desk_.at(ticket).caller.kind == Caller::Kind::kProgram;
  owner_->find(at(now), {call.filter, own ? SIZE_MAX : limits::kReplyBytes,
                         [this, ticket] { return desk_.find(ticket) != nullptr; },
                         [this, ticket](Turn& later, Result<std::vector<JobInfo>> rows) {
                           if (!rows) return close_call(ticket, fail(rows.error()));
                           close_call(ticket, std::move(*rows), later.visible());
                         }});
}

void Peer::serve(const Now& now, Ticket ticket, call::WaitJob& call) {
  desk_.at(ticket).caller.result_bytes = call.result_bytes;
  desk_.wait_for(ticket, call.id);
  if (!owner_) return forward(now, ticket, call::WaitJob{call.id});
  if (!owner_->surely_runs(call.id)) look_at(now, ticket, call.id);
}

// Those who wait hear of the end as soon as it is as safe as the job.
void Peer::ended(const job::Job& job) {
  for (const auto ticket : desk_.take_waiters(job.id)) {
    if (job.stored() && job.result_bytes > limits::kResultInRow) {
      look_at(turn_, ticket, job.id);  // too large to be read and copied on this thread
    } else {
      close_call(ticket, job::to_info(job, owner_->viewpoint(turn_)), turn_.after(job.level));
    }
  }
}

// Ends the call, unless it waits for the job's end and that has not come.
void Peer::look_at(const Now& now, Ticket ticket, const JobId& id) {
  owner_->look(at(now), id, [this, ticket](Result<JobInfo> info) {
    if (!info) return close_call(ticket, fail(info.error()));
    const auto* call = desk_.find(ticket);
    if (call == nullptr || (call->waits && !is_terminal(info->state))) return;
    close_call(ticket, std::move(*info), turn_.visible());
  });
}

}  // namespace headrace
