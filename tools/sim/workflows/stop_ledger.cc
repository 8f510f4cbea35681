#include "tools/sim/workflows/stop_ledger.h"

#include "core/job_store/rows.h"
#include "core/job_store/segment.h"

namespace headrace::sim {

std::vector<WorkflowFact> stored_facts(const Machine& machine) {
  std::vector<WorkflowFact> facts;
  const auto read = [&](BytesView, BytesView row) {
    HEADRACE_CHECK(call::from_bytes(job::body_of(row).rest(), facts.emplace_back()));
    return Result<void>{};
  };
  const auto rows = machine.snapshot();
  HEADRACE_CHECK(!rows || job::each_row(*rows, keys::space(keys::Space::kWorkflowFact), read));
  return facts;
}

void StopLedger::submitted(MachineNumber at, const WriteBatch& batch) {
  const auto put = [&](BytesView key, BytesView value) {
    auto in = job::body_of(value);
    if (const auto first = keys::parse_contents(key)) {
      job::each_entry(in, [&](unsigned slot, BytesView entry) {
        job::Job& job = jobs_[{at, job::job_at(job::segment_of(*first), slot)}] = {};
        if (job::decode_contents(entry, job)) job_stored(job);
      });
    } else if (WorkflowFact fact; keys::in_space(key, keys::Space::kWorkflowFact) &&
                                  call::from_bytes(in.rest(), fact)) {
      const Nanos doubt = fact.everywhere ? skew : Nanos{};
      MonoTime& last = workflows_[fact.key.root].last_stop;
      if (fact.key.kind == FactKind::kStopped &&
          stops_.try_emplace(fact.key, world_.events.now() - doubt).second)
        last = std::max(last, world_.events.now() + doubt);
    }
  };
  batch.each(put, [](BytesView) {});
}

void StopLedger::job_stored(const job::Job& job) {
  const MonoTime now = world_.events.now();
  Workflow& workflow = workflows_[job.root()];
  const auto [created, is_new] = workflow.created.try_emplace({job.add(), job.id}, now);
  if (!is_new) return;
  const auto& original = job.extras->retry_of;
  if (original) workflow.last_copy = now;
  if (job.link->key.is_zero()) {
    workflow.root_stored[job.run()] = now;
    if (original) workflow.retry_asked[job.run()] = retries_.at(*original);
  } else if (!original) {
    const JobId& parent = job.link->parent;
    created->second = workflow.created.at({job.add(), parent.is_zero() ? job.root() : parent});
  }
}

void StopLedger::stop_confirmed(const JobId& root, MonoTime asked, bool by_tag) {
  MonoTime& confirmed = workflows_[root].confirmed;
  confirmed = std::max(confirmed, by_tag ? asked - skew : asked);
}

void StopLedger::dispatched(const Machine& owner, std::uint64_t number) {
  const job::Job& job = contents(owner.plan().number, number);
  if (!job.link) return;
  const Workflow& workflow = workflows_.at(job.root());
  MonoTime created = workflow.created.at({job.add(), job.id});
  const auto root = workflow.root_stored.find(job.run());
  created = std::clamp(root != workflow.root_stored.end() ? root->second : kNever, created,
                       created + skew);
  if (created < workflow.confirmed) broken(job, "starts after a confirmed stop");
  if (job.link->deadline && job.link->deadline < owner.now().wall) broken(job, "starts too late");
  for (const WorkflowFact& fact : stored_facts(owner)) {
    const auto& [stopped, kind, scope, run] = fact.key;
    if (kind == FactKind::kPartFailed && scope == job.link->scope && run == job.run())
      broken(job, "starts although its owner knows that another part has failed");
    if (kind == FactKind::kStopped && stopped == job.root() && created < stops_.at(fact.key) &&
        (scope.is_zero() || (scope == job.add() && run == job.run())))
      broken(job, "starts although its owner knows of its stop");
  }
}

void StopLedger::check_stopped(const job::Job& job) {
  Workflow& workflow = workflows_.at(job.root());
  if (workflow.last_stop < workflow.retry_asked[job.run()])
    broken(job, "was ended by a stop from before its retry");
}

void StopLedger::broken(const job::Job& job, const std::string& what) {
  world_.ledger.broken(Check::kStopsHold, "job " + std::to_string(tag_of(job.params)) + " " + what);
}

}  // namespace headrace::sim
