#include "tools/sim/checks/stall_rule.h"

#include <algorithm>

#include "core/engine/store_parts.h"
#include "core/job/owner/job_owner.h"
#include "core/peer/stalls.h"

namespace headrace::sim {

std::set<std::string> StallRule::unexcused_topics(const Machine& owner, bool has_run) {
  const Shadow::Image& disk = owner.shadow().written();
  job::JobOwner& jobs = *owner.peer()->store()->owner;
  bool is_held = has_run || std::ranges::any_of(world_.ledger.shadows(), [](auto* shadow) {
                   return !shadow->written().active.empty();
                 });
  std::set<std::string> queued, looping;
  for (const auto& [number, row] : disk.jobs) {
    if (is_terminal(row.state)) continue;
    job::Standing job;
    BytesView tail;
    HEADRACE_CHECK(job::decode_standing(row.body, job, tail));
    is_held |= job.holds_key();
    const Tag tag = disk.tags.at(number);
    if (tag == 0 || tag > world_.ledger.jobs().size() || job.waits()) continue;
    const JobPlan& plan = world_.ledger.job(tag).plan;
    const job::Queue& queue = jobs.queue(jobs.queues().of(plan.topic, {}));
    if (queue.spec.suspended || queue.spec.interval != Nanos{} || !queue.halted.empty()) continue;
    // An owner does not know whether the job that holds a place at another owner runs.
    if (queue.elsewhere != job::PlacesElsewhere{}) continue;
    if (job.extended->hand_backs > plan.hand_backs() + 1 && job.extended->tried.empty() &&
        job.before_due(owner.now().wall, jobs.time(owner.now()))) {
      looping.insert(plan.topic);
    } else if (!job.dispatch && !job.before_due(owner.now().wall, jobs.time(owner.now()))) {
      queued.insert(plan.topic);
    }
  }
  if (!is_held) looping.merge(queued);
  return looping;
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
  for (const auto& topic : unexcused_topics(
           owner, before.starts != state.starts || before.useful_runs != useful_runs)) {
    if (before.useful_runs[topic] != useful_runs[topic]) continue;
    const MonoTime since = state.since[topic] = before.since.emplace(topic, now).first->second;
    const auto& queue = owner.peer()->owner()->queues().of(topic, {}).name;
    const auto reports_it = [&](const Work& work) {
      return work.subject == queue && work.age >= progress::kShortestStall;
    };
    if (now - since < kReportedWithin || std::ranges::any_of(report.waits, reports_it)) continue;
    world_.ledger.broken(Check::kStalls, "m" + std::to_string(owner.plan().number) +
                                             " does not report that topic " + topic +
                                             " stands still");
  }
}

}  // namespace headrace::sim
