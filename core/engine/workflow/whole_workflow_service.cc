#include "core/engine/workflow/whole_workflow_service.h"

#include "core/base/timers/calls.h"
#include "core/router/authorize.h"
#include "core/store/meta.h"
#include "headrace/workflow.h"

namespace headrace {
namespace {

constexpr std::size_t kCountedStates = static_cast<std::size_t>(kLastJobState) + 1;

// Also knows an owner that has been offline since this node started.
std::string name_of_owner(const CallRouter& router, const NodeId& id) {
  const auto owners = router.owners();
  const auto at = std::ranges::find(owners, id, &OwnerInfo::id);
  return at != owners.end() ? at->name : id.hex();
}

}  // namespace

MonoTime WholeWorkflowService::next_timer() const {
  MonoTime next = kNever;
  for (const Confirmation& one : confirmations_) next = std::min(next, one.until);
  for (const auto& [number, one] : retries_) next = std::min(next, one.calls.due());
  return next;
}

// --- Stops.

void WholeWorkflowService::serve(Ticket ticket, call::ConfirmStops& call) {
  Confirmation& confirmation = confirmations_.emplace_back(
      Confirmation{ticket, turn_.mono + std::min(call.patience, timers::kLongestPatience)});
  for (const JobId& root : call.roots) {
    if (call.by_tag)
      facts().request_stop(turn_,
                           {{root, FactKind::kStopped}, node_.config.id, 0, true, call.kill_after});
    if (const auto* stop = facts().newest_stop(root); stop != nullptr && !call.only_stores)
      facts().release(confirmation.stops.emplace_back(stop->fact.key));
  }
}

void WholeWorkflowService::answer_confirmations() {
  confirmations_.remove_if([this](Confirmation& one) { return answer(one); });
}

// Each stop is examined until no online owner is busy with it, so a turn costs little.
bool WholeWorkflowService::answer(Confirmation& confirmation) {
  for (auto& stops = confirmation.stops; !stops.empty(); stops.pop_back()) {
    auto reply = confirmation.reply;
    workflows_.spreader().find_unconfirmed(stops.back(), reply);
    if (!reply.busy.empty() && turn_.mono < confirmation.until) return false;
    confirmation.reply = std::move(reply);
  }
  // A power loss must not undo a stop that its caller has been told of.
  meta::touch(turn_.batch(Level::kDisk));
  router_.close_call(confirmation.ticket, call::to_bytes(confirmation.reply),
                     turn_.after(Level::kDisk));
  return true;
}

// --- Retries. A retry goes on when its caller has gone, and a repeated call joins it.

void WholeWorkflowService::serve(Ticket ticket, call::RetryParents& call) {
  if (call.numbers.empty()) return router_.close_call(ticket, ChangedJobs{});
  pending_calls_.set_deadline(ticket, kNever);
  const auto all = std::make_shared<ChangedJobs>();
  const auto add = [this, ticket, all, total = call.numbers.size()](const ChangedJobs& one) {
    all->add_retries(one);
    if (all->count + all->refused < total) return;
    meta::touch(turn_.batch(Level::kDisk));
    router_.close_call(ticket, std::move(*all), turn_.after(Level::kDisk));
  };
  const MonoTime until = turn_.mono + std::min(call.patience, timers::kLongestPatience);
  const job::AddedBy by = adder_of(pending_calls_.at(ticket).caller);
  for (const auto number : call.numbers) {
    const auto done = [this, number, by, all, add,
                       repeat = call.repeat](const Result<std::uint64_t>& run) {
      if (const auto& root = retries_.at(number).root; root && !run)
        all->refused_roots.push_back(*root);
      if (!run) {
        // An earlier copy of the call may have copied jobs, even if this one has changed nothing.
        const bool hides_copies = repeat && run.error().code != Code::kOutcomeUnknown;
        return add({.refused = 1,
                    .why = hides_copies ? call::interrupted_retry(run.error()) : run.error()});
      }
      parts_.owner->changer().retry(turn_, {{}, {number}, *run}, by,
                                    [add](ChangedJobs top, const After&) {
                                      if (top.refused > 0)
                                        top.why = call::interrupted_retry(top.why);
                                      add(top);
                                    });
    };
    Retry& retry =
        retries_.try_emplace(number, Retry{{node_.config.id, number, until}}).first->second;
    retry.callers.emplace_back(done);
    // A second retry of the same parent would copy its parts twice.
    if (retry.callers.size() > 1) continue;
    retry.calls.pause_until(turn_.mono);
    retry.calls.begin();
    parts_.owner->fetcher().fetch(turn_, number, [this, &retry](Turn&, const auto& parent) {
      retry.calls.end();
      if (parent && (*parent)->is_root()) retry.root = (*parent)->root();
      if (parent && !(*parent)->extended->retried_as) check_other_owners(retry, **parent);
    });
  }
}

// An offline owner may have stopped parts, and the parent's unique key may be at another home now.
void WholeWorkflowService::check_other_owners(Retry& retry, const job::Job& parent) {
  const PlacementTable& where = parts_.job_transfer->where();
  const auto refuse = [&retry, id = parent.id](Code code, const std::string& why) {
    retry.steps.give_up({code, "cannot retry job " + id.hex() + ": " + why});
  };
  call::ConfirmStops::Reply open;
  if (const auto* stop = facts().newest_stop(parent.first_root()))
    workflows_.spreader().find_unconfirmed(stop->fact.key, open);
  const auto* entry = parts_.owner->workflows().find(parent.wait->key);
  if (!open.offline.empty() && entry != nullptr && entry->outcomes.size() < parent.wait->parts)
    return refuse(Code::kUnreachable, "node " + name_of_owner(router_, open.offline.front()) +
                                          " is offline, and may have parts");
  const job::QueueSpec& queue = parts_.owner->queues().of(parent.topic, parent.extras->queue);
  if (!queue.cluster || parent.extras->unique.empty()) return;
  const NodeId home = where.successor(where.home(queue.name).node);
  const auto key = job::UniqueKeys::name_of(parent.topic, parent.extras->unique);
  const auto answered = [refuse, id = parent.id](Turn&, const auto& found) {
    if (!found) return refuse(Code::kUnreachable, found.error().message);
    if (const JobId holder = found->matches.front().key_holder.value_or(id); holder != id)
      refuse(Code::kInvalid, "job " + holder.hex() + " now holds its unique key");
  };
  calls_.ask<call::FindAdds::Found>(retry.calls, call::FindAdds{home, {{.key = key}}}, answered);
}

void WholeWorkflowService::serve(Ticket ticket, call::RetryStep& call) {
  pending_calls_.set_deadline(ticket, kNever);
  parts_.owner->changer().retry(turn_, call, adder_of(pending_calls_.at(ticket).caller),
                                [this, ticket](ChangedJobs changed, const After& after) {
                                  router_.close_call(ticket, std::move(changed), after);
                                });
}

void WholeWorkflowService::resume_retries() {
  for (auto at = retries_.begin(); at != retries_.end();)
    at = resume(at->second) ? retries_.erase(at) : std::next(at);
}

// Returns true when the retry is over.
bool WholeWorkflowService::resume(Retry& retry) {
  if (turn_.mono < retry.calls.due()) return false;
  auto requests = retry.steps.next(turn_.mono);
  if (const auto& result = retry.steps.result()) {
    for (const auto& done : retry.callers) done(*result);
    return true;
  }
  retry.calls.pause_until(turn_.mono + (requests.empty() ? call::WorkflowRetry::kPause : Millis{}));
  for (auto& request : requests) {
    calls_.ask(retry.calls, std::move(request.call),
               [use = std::move(request.use)](Turn&, const auto& answer) { use(answer); });
  }
  return false;
}

// --- Counts.

struct WholeWorkflowService::Count {
  Ticket ticket{};
  call::CountWorkflow::Selection jobs{};
  call::CountWorkflow::Reply sum{std::vector<std::uint64_t>(kCountedStates)};
  std::set<NodeId> asked{};
  CallSeries calls{};
};

void WholeWorkflowService::serve(Ticket ticket, call::CountWorkflow& call) {
  if (call.jobs) return count_here(ticket, *call.jobs);
  const auto use = [this, ticket](Turn&, const Result<job::JobPtr>& found) {
    const auto* open = pending_calls_.find(ticket);
    if (open == nullptr) return;
    if (!found) return router_.close_call(ticket, fail(found.error()));
    const job::Job& job = **found;
    const auto info = job::to_listed(job, parts_.owner->viewpoint(turn_), JobQuery::Detail::kBrief);
    if (auto allowed = authorize_job(open->caller, info); !allowed)
      return router_.close_call(ticket, fail(allowed.error()));
    const WorkflowFact about = facts().fact_about(job, FactKind::kNone);
    auto owners = about.everywhere ? owners_.list() : std::vector<NodeId>{};
    owners.push_back(node_.config.id);
    count_at(std::make_shared<Count>(
                 Count{ticket, {about.key.root, job.add(), info.tenant, about.since}}),
             owners);
  };
  parts_.owner->fetcher().fetch(turn_, call.number, use);
}

// Asks those of `owners` that have not been asked, and answers once no call is open.
void WholeWorkflowService::count_at(const std::shared_ptr<Count>& count,
                                    const std::vector<NodeId>& owners) {
  for (const NodeId& owner : owners) {
    if (!count->asked.insert(owner).second) continue;
    const auto counted = [this, count, owner](Turn&,
                                              const Result<call::CountWorkflow::Reply>& reply) {
      auto& sum = count->sum;
      if (!reply && !owners_.has_left(owner)) {
        sum.owners.push_back(owner);
        sum.names.push_back(name_of_owner(router_, owner));
      }
      // A silent owner cannot say where it has sent jobs, so any owner may have them.
      if (!reply) return count_at(count, owners_.list());
      for (std::size_t i = 0; i < reply->counts.size(); ++i) sum.counts[i] += reply->counts[i];
      if (sum.failing.empty()) sum.failing = reply->failing;
      count_at(count, reply->owners);
    };
    if (owner == node_.config.id || owners_.is_online(owner)) {
      calls_.ask<call::CountWorkflow::Reply>(count->calls,
                                             call::CountWorkflow{owner, 0, count->jobs}, counted);
    } else {
      count->calls.begin();
      turn_.when({}, [count, counted](Turn& later) {
        count->calls.end();
        counted(later, fail(Code::kUnreachable, "the owner is offline"));
      });
    }
  }
  if (!count->calls.is_open()) router_.close_call(count->ticket, call::to_bytes(count->sum));
}

void WholeWorkflowService::count_here(Ticket ticket, const call::CountWorkflow::Selection& jobs) {
  const auto reply = std::make_shared<call::CountWorkflow::Reply>();
  reply->counts.resize(kCountedStates);
  const auto visit = [reply, jobs](const job::Job& job, JobState state) {
    const bool is_same_add = job.add().is_zero() || jobs.add.is_zero()
                                 ? job.adder.names->tenant == jobs.tenant
                                 : job.add() == jobs.add;
    if (!job.in_workflow() || !is_same_add) return;
    ++reply->counts.at(static_cast<std::size_t>(state));
    if (job.attempts > 0 && !is_terminal(state) && reply->failing.empty())
      reply->failing = {job.id};
  };
  const auto done = [this, ticket, reply, jobs](Turn& later, const Result<FoundJobs>& found) {
    if (!found) return router_.close_call(ticket, fail(found.error()));
    reply->owners = facts().partners(jobs.root, jobs.since);
    router_.close_call(ticket, call::to_bytes(*reply), later.visible());
  };
  parts_.owner->queries().find(
      turn_, {.filter = *job::Filter::make({.tag = workflow_tag(jobs.root), .retried = false},
                                           {JobQuery::Detail::kCount}),
              .wanted = [this, ticket] { return pending_calls_.find(ticket) != nullptr; },
              .done = done,
              .visit = visit});
}

}  // namespace headrace
