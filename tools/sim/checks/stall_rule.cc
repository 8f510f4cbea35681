#include "tools/sim/checks/stall_rule.h"

#include <algorithm>

#include "core/engine/store_parts.h"
#include "core/job/owner/job_owner.h"
#include "core/peer/stalls.h"

namespace headrace::sim {
namespace {

job::Standing standing_in(BytesView row) {
  job::Standing job;
  BytesView tail;
  HEADRACE_CHECK(job::decode_standing(row, job, tail));
  return job;
}

bool has_workflow_with_key(const Shadow* shadow) {
  return std::ranges::any_of(shadow->written().jobs, [](const auto& one) {
    return !is_terminal(one.second.state) && standing_in(one.second.body).holds_key();
  });
}

// Such a part keeps its place in an order. The owner of the root reports a root that is stranded.
bool has_part_awaiting_root(const Shadow& shadow) {
  return std::ranges::any_of(shadow.written().jobs, [](const auto& one) {
    if (is_terminal(one.second.state)) return false;
    const job::Standing job = standing_in(one.second.body);
    return job.extended->awaits_root && !job.waits();
  });
}

}  // namespace

std::map<std::string, std::string_view> StallRule::due_topics(const Machine& owner, bool has_run) {
  const Shadow::Image& disk = owner.shadow().written();
  job::JobOwner& jobs = *owner.peer()->store()->owner;
  const auto& shadows = world_.ledger.shadows();
  has_run |= std::ranges::any_of(shadows, [](auto* one) { return !one->written().active.empty(); });
  // A worker stays busy with a job that another, unreachable owner has requeued.
  has_run |= std::ranges::any_of(world_.ledger.machines_at_work(), [&](MachineNumber worker) {
    return world_.network.reaches(worker, owner.plan().number);
  });
  const auto excuse_of = [&](const job::Queue& queue, bool loops) -> std::string_view {
    if (queue.spec.suspended) return "suspension";
    if (queue.spec.interval != Nanos{}) return "rate";
    if (!queue.halted.empty()) return "halted queue";
    if (loops) return {};
    if (has_run) return "run";
    const bool is_split = queue.elsewhere != job::PlacesElsewhere{};
    if (is_split ? std::ranges::any_of(shadows, has_workflow_with_key)
                 : has_workflow_with_key(&owner.shadow()))
      return "workflow with a key";
    if (has_part_awaiting_root(owner.shadow())) return "part that awaits its root";
    // A crash or a partition can keep the other owner from saying that its job fails.
    return is_split && !world_.calm ? "other owner during the faults" : "";
  };
  std::map<std::string, std::string_view> topics;
  for (const auto& [number, row] : disk.jobs) {
    if (is_terminal(row.state)) continue;
    const job::Standing job = standing_in(row.body);
    const Tag tag = disk.tags.at(number);
    if (tag == 0 || tag > world_.ledger.jobs().size() || job.waits()) continue;
    const JobPlan& plan = world_.ledger.job(tag).plan;
    const bool pauses = job.before_due(owner.now().wall, jobs.time(owner.now()));
    const bool loops =
        pauses && job.extended->hand_backs > plan.hand_backs() + 1 && job.extended->tried.empty();
    if (loops || (!pauses && !job.dispatch && !topics.contains(plan.topic)))
      topics[plan.topic] = excuse_of(jobs.queue(jobs.queues().of(plan.topic, {})), loops);
  }
  return topics;
}

void StallRule::check(const Machine& owner, const call::ProgressReport& report) {
  constexpr auto kReportedWithin = progress::kShortestStall + std::chrono::seconds{15};
  using Work = call::WaitingWork;
  // A hung disk is a stall of its own, which stands for all topics.
  if (owner.peer()->owner() == nullptr ||
      std::ranges::count(report.waits, Work::Cause::kUnfinishedWrite, &Work::cause) > 0)
    return forget(owner);
  Owner& state = owners_[owner.plan().number];
  Owner before = std::exchange(state, {owner.incarnation(),
                                       world_.ledger.useful_runs(),
                                       {},
                                       world_.ledger.dispatches() + world_.ledger.total_runs()});
  if (before.life != state.life) return;
  const MonoTime now = world_.events.now();
  auto useful_runs = state.useful_runs;
  for (const auto& [topic, excuse] :
       due_topics(owner, before.starts != state.starts || before.useful_runs != useful_runs)) {
    if (before.useful_runs[topic] != useful_runs[topic]) continue;
    Wait& wait = state.waits[topic] = before.waits.emplace(topic, Wait{now, now}).first->second;
    wait.unexcused_since = std::min(wait.unexcused_since, now);
    if (!excuse.empty()) wait = {wait.since, kNever, excuse};
    const auto& queue = owner.peer()->owner()->queues().of(topic, {}).name;
    const auto reports_it = [&](const Work& work) {
      return work.subject == queue && work.age >= progress::kShortestStall;
    };
    if (now - wait.since < kReportedWithin || std::ranges::any_of(report.waits, reports_it))
      continue;
    if (now - kReportedWithin < wait.unexcused_since) {
      ++excuses_[std::string(wait.last_excuse)];
      continue;
    }
    if (owner.is_writing()) continue;  // The write may start a run, so a later check decides.
    world_.ledger.broken(Check::kStalls, "m" + std::to_string(owner.plan().number) +
                                             " does not report that topic " + topic +
                                             " stands still");
  }
}

}  // namespace headrace::sim
