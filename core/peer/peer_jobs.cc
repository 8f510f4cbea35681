// Calls about jobs: this node answers them if it has a store, else the owner that it has chosen.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/job/job_owner.h"
#include "core/peer/peer.h"
#include "core/schedule/scheduler.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

// The answer to a part of an add.
Bytes jobs_here(std::size_t count) {
  Bytes body;
  wire::Writer(body).u64(count);
  return body;
}

job::Adder adder_of(const Caller& caller) {
  return {caller.node, caller.kind == Caller::Kind::kClient};
}

}  // namespace

void Peer::serve(const Now& now, Ticket ticket, call::AddJobs& call) {
  Desk::Entry& open = desk_.at(ticket);
  if (open.caller.kind != Caller::Kind::kProgram) {
    if (auto good = check_new(call.jobs); !good) return close_call(ticket, fail(good.error()));
  }
  if (call.jobs.empty())
    return close_call(ticket, fail(Code::kInvalid, "the list of jobs to add is empty"));
  open.adds = true;
  for (auto& job : call.jobs) {
    if (!job.id && !owner_) job.id = random_id<JobId>(random_);
    if (job.id) open.ids.push_back(*job.id);
  }
  if (owner_) return add_here(now, ticket, std::move(call));
  if (needs_parts(call)) open.part = 0;
  call.hears = hears_jobs_;
  forward(now, ticket, std::move(call));
}

void Peer::add_here(const Now& now, Ticket ticket, call::AddJobs add) {
  Desk::Entry& call = desk_.at(ticket);
  // The program's own calls are bounded where it makes them.
  if (call.caller.kind != Caller::Kind::kProgram) {
    for (const auto& job : add.jobs) call.bytes += call::bytes_of(job);
    for_adds_.take(call.bytes);
  }
  if (add.hears && call.caller.kind == Caller::Kind::kNode)
    owner_->set_listening(call.caller.node, true);
  const auto admitted = [this, ticket](Result<Added> added) {
    const auto* open = desk_.find(ticket);
    if (open == nullptr) return;  // the program's, which has waited long enough
    for_adds_.hand_on(open->bytes);
    if (!added) return close_call(ticket, fail(added.error()));
    const auto after = turn_.after(added->level);
    if (!open->last_part) return close_call(ticket, std::move(*added), after);
    close_call(
        ticket,
        jobs_here(added->ids.size()) + (added->existing.empty() ? "" : call::to_bytes(*added)),
        after);
  };
  owner_->add(at(now), std::move(add.jobs), add.repeat, admitted, adder_of(call.caller));
}

void Peer::serve(const Now& now, Ticket ticket, call::AddPart& call) {
  if (auto good = check_new(call.jobs); !good) return close_call(ticket, fail(good.error()));
  const auto here = parts_.take(now.mono, desk_.at(ticket).caller, call);
  if (!here) return close_call(ticket, fail(here.error()));
  // "None" must not overtake the "all" of an add whose last part was repeated while it waited for its sync.
  if (*here < call.total)
    return close_call(ticket, jobs_here(*here), *here == 0 ? turn_.after(Level::kDisk) : After{});
  desk_.at(ticket).last_part = true;
  add_here(now, ticket, {call.look_up, std::move(call.jobs)});
}

void Peer::serve(const Now& now, Ticket ticket, call::GetJob& call) {
  desk_.at(ticket).caller.result_bytes = call.result_bytes;
  if (owner_) return look_at(now, ticket, call.id, call.payload);
  seek(now, ticket, call::GetJob{.id = call.id, .payload = call.payload}, call.id);
}

void Peer::serve(const Now& now, Ticket ticket, call::FindJobs& call) {
  call.filter.limit = std::min(call.filter.limit, limits::kFindLimit);
  if (!owns(call.query.owner)) return forward(now, ticket, call, call.query.owner);
  auto filter = job::Filter::make(std::move(call.filter), call.query);
  if (!filter) return close_call(ticket, fail(filter.error()));
  const bool own = desk_.at(ticket).caller.kind == Caller::Kind::kProgram;
  owner_->find(at(now), {std::move(*filter), own ? SIZE_MAX : limits::kReplyBytes,
                         [this, ticket] { return desk_.find(ticket) != nullptr; },
                         [this, ticket](Turn& later, Result<FoundJobs> found) {
                           close_call(ticket, std::move(found), later.visible());
                         }});
}

void Peer::serve(const Now& now, Ticket ticket, call::ChangeJobs& call) {
  if (!owns(call.owner)) return forward(now, ticket, call, call.owner);
  desk_.set_deadline(ticket, kNever);  // the store knows in the end
  owner_->change(at(now), call, adder_of(desk_.at(ticket).caller),
                 [this, ticket](ChangedJobs changed, const After& after) {
                   close_call(ticket, std::move(changed), after);
                 });
}

void Peer::serve(const Now& now, Ticket ticket, call::WaitJob& call) {
  desk_.at(ticket).caller.result_bytes = call.result_bytes;
  desk_.wait_for(ticket, call.id);
  if (!owner_) return seek(now, ticket, call::WaitJob{call.id}, call.id);
  if (!owner_->surely_runs(call.id)) look_at(now, ticket, call.id);
}

// Those who wait hear of the end as soon as it is as safe as the job.
void Peer::ended(const job::Job& job) {
  if (job.extras && scheduler_ && job.error != job::kGaveWay)
    scheduler_->ended(job.extras->tags, {job.id, job.state, job.added, turn_.wall});
  for (const auto ticket : desk_.take_waiters(job.id)) {
    if (job.stored() && (job.result_bytes > limits::kResultInRow || job.params_dropped)) {
      look_at(turn_, ticket, job.id);  // too large to be read and copied on this thread
    } else {
      close_call(ticket, job::to_info(job, owner_->viewpoint(turn_)), turn_.after(job.level));
    }
  }
}

// Ends the call, unless it waits for the job's end and that has not come.
void Peer::look_at(const Now& now, Ticket ticket, const JobId& id, bool payload) {
  using Look = job::JobOwner::Look;
  const auto seen = [this, ticket, id, payload](Result<JobInfo> info) {
    auto* call = desk_.find(ticket);
    if (call == nullptr || (info && call->waits && !is_terminal(info->state))) return;
    if (info) return close_call(ticket, std::move(*info), turn_.visible());
    if (info.error().code != Code::kNotFound || call->caller.kind == Caller::Kind::kNode ||
        (owner_->made(id) && !jobs_travel_)) {
      return close_call(ticket, fail(info.error()));
    }
    call->question = std::make_unique<call::Any>(call::GetJob{.id = id, .payload = payload});
    if (call->waits) *call->question = call::WaitJob{id};
    call->searched.emplace().insert(config_.id);
    seek_on(turn_, ticket, info.error());
  };
  owner_->look(at(now), id, seen,
               desk_.at(ticket).waits ? Look::kAwaited
               : payload              ? Look::kWithPayload
                                      : Look::kPlain);
}

void Peer::follow_listening() {
  const bool hears = events_.hears_jobs();
  if (std::exchange(hears_jobs_, hears) == hears) return;
  advert_due_ = true;
  if (owner_) owner_->set_listening(config_.id, hears);
}

}  // namespace headrace
