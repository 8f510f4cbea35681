// Runs that outlast the silence between their consumer and the owner.
//
// A job under no order or limit is queued again when its consumer is lost, but its handler is not
// told to stop. Until the job is dispatched again or changed, the owner remembers the lapsed
// dispatch, also on disk. If the consumer returns in that time, the dispatch is current again,
// under its old token. The owner then asks the consumer, which reports the run, repeats its
// completion, or hands the job back.
#include "core/job/limited.h"
#include "core/job/owner/job_owner.h"

namespace headrace::job {

void JobOwner::remember_lapsed(Turn& turn, const JobPtr& job, const Dispatch& dispatch) {
  job->extended.edit().lapsed = dispatch;
  record(turn, *job);
  lapsed_[job->number] = job;
}

void JobOwner::forget_lapsed(const NodeId& node, Incarnation below) {
  for (auto at = lapsed_.begin(); at != lapsed_.end();) {
    const Dispatch& lapsed = at->second->extended->lapsed;
    const bool over = lapsed.consumer == node && lapsed.consumer_incarnation < below;
    at = over ? lapsed_.erase(at) : std::next(at);
  }
}

void JobOwner::resume_lapsed(Turn& turn, const NodeId& node) {
  std::vector<wire::JobClaim> claims;
  for (const auto& [number, job] : lapsed_) {
    if (job->extended->lapsed.consumer == node)
      claims.push_back({number, job->extended->lapsed.token});
  }
  for (const auto& claim : claims) resume_lapsed(turn, node, claim);
}

void JobOwner::resume_lapsed(Turn& turn, const NodeId& node, const wire::JobClaim& claim) {
  const auto number = claim.job_number;
  const auto at = lapsed_.find(number);
  if (at == lapsed_.end()) return;
  const JobPtr job = at->second;
  const Dispatch lapsed = job->extended->lapsed;
  if (lapsed.token != claim.token || lapsed.consumer != node) return;
  lapsed_.erase(at);
  Lane& lane = queues_.lane(job->lane);
  if (!queues_.settled()) queues_.settle(lane);
  const bool being_packed = changed_while_packing_ && !lane.queue->halted.empty();
  if (!waits(*job) || aside_.contains(number) || being_packed || is_limited(lane)) return;

  at_hand_.forget(number);
  return_to_lane(number);
  queues_.remove(lane, number);
  queues_.start_out_of_turn(lane);
  dispatcher_.resume();  // a ready set may have been waiting for this job to be read
  job->dispatch = lapsed;
  job->dispatch->deliveries = job->deliveries;
  if (lapsed.started == WallTime{}) job->dispatch->started = turn.wall;  // it is not stored
  log_resumed(*job, *job->dispatch);
  record(turn, *job);
  tell_seekers(job);

  Active& active = active_[number] = {job, number, Stage::kDetached};
  active.share = &dispatcher_.share(node, *lane.queue);
  dispatcher_.hold(*active.share);
  active.ready = job->added;
  active.may_run = active.early = true;
  active.heard = turn.mono;
  detach(turn, active, turn.mono + job->extended->lease);
  keep_ordering(turn, *job);
}

}  // namespace headrace::job
