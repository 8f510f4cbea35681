#include "core/job_store/filter.h"

#include <algorithm>

#include "core/base/words.h"
#include "headrace/workflow.h"

namespace headrace::job {
namespace {

constexpr unsigned bit_of(JobState state) { return 1U << static_cast<unsigned>(state); }
// The bits of the unfinished states are below this bit, and the other final states are above it.
constexpr unsigned kSuccess = bit_of(JobState::kSucceeded);

}  // namespace

Result<Filter> Filter::make(JobFilter given, const JobQuery& query) {
  if (auto good = check_filter(given); !good) return fail(good.error());
  spell_out_failed(given);
  Filter filter;
  if (given.state) given.states.push_back(*given.state);
  filter.states_ = given.states.empty() ? ~0U : 0U;
  for (const auto state : given.states)
    filter.states_ |= state <= kLastJobState ? bit_of(state) : 0;
  // These conditions are the form in which JobFilter::failed arrives.
  filter.takes_missed_deadlines_ =
      given.retried == false && std::ranges::is_permutation(given.states, kFailedStates);
  if (!given.topic.empty()) filter.topics_ = *TopicPattern::parse(given.topic);
  filter.where_ = *Selector::parse(given.where);
  if (given.tag.starts_with(kWorkflowTag)) {
    if (const auto root = JobId::parse(given.tag.substr(kWorkflowTag.size())))
      filter.workflow_ = *root;
  }
  given.id_part = plain_name(given.id_part);
  filter.given_ = std::move(given);
  filter.query_ = query;
  return filter;
}

bool Filter::takes_unfinished() const { return states_ % kSuccess != 0; }
bool Filter::takes_waiting() const {
  return (states_ & (bit_of(JobState::kQueued) | bit_of(JobState::kDelayed))) != 0;
}
bool Filter::takes_ended(Kept kind) const {
  return kind == kSucceeded ? (states_ & kSuccess) != 0 : states_ >= 2 * kSuccess;
}

bool Filter::takes_standing(const Standing& job, const ViewContext& from) const {
  const auto attempt = job.attempts + (job.dispatch ? 1 : 0);
  if (query_.only_roots && !job.wait) return false;
  if (given_.retried && *given_.retried != job.extended->retried_as.has_value()) return false;
  if (!given_.worker.empty() &&
      !takes_worker(given_, query_, job.dispatch ? job.dispatch->consumer : job.consumer,
                    job.extended->worker, job.extended->host))
    return false;
  const bool has_state = (states_ & bit_of(state_of(job, from))) != 0 ||
                         (takes_missed_deadlines_ && job.extended->missed_deadline);
  return job.number > query_.above && job.number < query_.below && has_state &&
         attempt >= given_.min_attempts && attempt <= given_.max_attempts;
}

bool Filter::asks_for_contents() const {
  return !counts() || query_.only_roots || topics_ || !where_.selects_all() || given_.since ||
         given_.until || !given_.queue.empty() || !given_.key.empty() || !given_.tag.empty() ||
         !given_.id_part.empty() || !query_.queues.empty() || !given_.credential.empty() ||
         !given_.tenant.empty() || query_.without_tenant;
}

bool Filter::takes_contents(const Job& job, const ViewContext& from) const {
  const auto& tags = job.extras->tags;
  if (job.added < given_.since.value_or(WallTime::min()) ||
      job.added >= given_.until.value_or(WallTime::max()))
    return false;
  if (query_.only_roots && !job.is_root()) return false;
  if (!given_.queue.empty() && queue_of(job, from) != given_.queue) return false;
  if (!query_.queues.empty() && !query_.takes_queue(queue_of(job, from))) return false;
  if (!given_.key.empty() && job.extras->key != given_.key) return false;
  if (!given_.tag.empty() && std::find(tags.begin(), tags.end(), given_.tag) == tags.end() &&
      !(job.in_workflow() && job.root() == workflow_))
    return false;
  const AdderNames& adder = *job.adder.names;
  // A tenant cannot join a workflow by using its tag.
  if (workflow_ && job.root() != workflow_ &&
      (!adder.tenant.empty() || job.extended->id_from_tenant))
    return false;
  if (!given_.credential.empty() && adder.credential != given_.credential) return false;
  if ((!given_.tenant.empty() || query_.without_tenant) && adder.tenant != given_.tenant)
    return false;
  if (!given_.id_part.empty()) {
    const auto id = job.id.hex();
    if (!id.starts_with(given_.id_part) && !id.ends_with(given_.id_part)) return false;
  }
  return where_.selects_all() ||
         where_.selects({job.params, job.topic, adder_of(job, from).hex(), job.added,
                         job.payload_bytes, EventId::from_raw(job.id.raw())});
}

}  // namespace headrace::job
