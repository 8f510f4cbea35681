#include "tools/sim/checks/stall_rule.h"

#include <algorithm>
#include <set>

#include "core/engine/store_parts.h"
#include "core/job/owner/job_owner.h"
#include "core/peer/stalls.h"

namespace headrace::sim {
namespace {

constexpr auto kReportedWithin = progress::kShortestStall + std::chrono::seconds{15};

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

// The runs of this moment, and the ledger's activities from `first` on.
StallRule::Activities StallRule::runs_since(const Machine& owner, std::size_t first) const {
  const Ledger& ledger = world_.ledger;
  Activities runs(ledger.activities().begin() + static_cast<std::ptrdiff_t>(first),
                  ledger.activities().end());
  for (const Shadow* shadow : ledger.shadows()) {
    const Shadow::Image& disk = shadow->written();
    for (const auto& [number, token] : disk.active) {
      const auto dispatch = standing_in(disk.jobs.at(number).body).dispatch;
      if (dispatch) runs.push_back({disk.tags.at(number), ledger.machine_of(dispatch->consumer)});
    }
  }
  // A worker stays busy with a job that another, unreachable owner has requeued.
  for (const Ledger::Activity& run : ledger.handlers_at_work()) {
    if (world_.network.reaches(run.worker, owner.plan().number)) runs.push_back(run);
  }
  return runs;
}

// The workers of a machine may share its slots.
bool StallRule::holds_up(const Machine& owner, const Ledger::Activity& run,
                         const std::string& topic) const {
  if (run.tag == 0 || run.tag > world_.ledger.jobs().size()) return false;
  job::JobOwner& jobs = *owner.peer()->store()->owner;
  const job::QueueSpec& queue = jobs.queues().of(topic, {});
  if (&queue == &jobs.queues().of(world_.ledger.job(run.tag).plan.topic, {}) &&
      job::is_limited(jobs.queue(queue)))
    return true;
  return std::ranges::any_of(machines_.at(run.worker)->plan().consumers, [&](const auto& one) {
    return TopicPattern::parse(one.topics).value().matches(topic);
  });
}

std::map<std::string, StallRule::Excuse> StallRule::due_topics(const Machine& owner,
                                                               const Activities& runs) {
  using enum Exemption;
  const Shadow::Image& disk = owner.shadow().written();
  job::JobOwner& jobs = *owner.peer()->store()->owner;
  const auto& shadows = world_.ledger.shadows();
  const auto excuse_of = [&](const std::string& topic, bool loops) -> Excuse {
    const job::Queue& queue = jobs.queue(jobs.queues().of(topic, {}));
    if (queue.spec.suspended) return kStallSuspended;
    if (queue.spec.interval != Nanos{}) return kStallRated;
    if (!queue.halted.empty()) return kStallHalted;
    if (loops) return {};
    if (std::ranges::any_of(runs, [&](const auto& run) { return holds_up(owner, run, topic); }))
      return kStallBehindRun;
    const bool is_split = queue.elsewhere != job::PlacesElsewhere{};
    if (is_split ? std::ranges::any_of(shadows, has_workflow_with_key)
                 : has_workflow_with_key(&owner.shadow()))
      return kStallBehindWorkflow;
    if (has_part_awaiting_root(owner.shadow())) return kStallBehindRoot;
    // A crash or a partition can keep the other owner from saying that its job fails.
    return is_split && !world_.calm ? Excuse(kStallBehindOwner) : std::nullopt;
  };
  std::map<std::string, Excuse> topics;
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
      topics[plan.topic] = excuse_of(plan.topic, loops);
  }
  return topics;
}

// A topic must be reported once one job has failed three times, even if no job is due.
void StallRule::check_failures(const Machine& owner, const call::ProgressReport& report,
                               Owner& before, Owner& state) {
  const Shadow::Image& disk = owner.shadow().written();
  const auto topic_of = [&](std::uint64_t number) {
    const Tag tag = disk.tags.at(number);
    return tag == 0 || tag > world_.ledger.jobs().size() ? "" : world_.ledger.job(tag).plan.topic;
  };
  std::set<std::string> running;
  for (const auto& [number, token] : disk.active) running.insert(topic_of(number));
  // The owner may accept a result long after the handler has returned.
  std::set<std::string> succeeding;
  for (const auto number : state.succeeded) {
    if (!before.succeeded.contains(number)) succeeding.insert(topic_of(number));
  }
  const MonoTime now = world_.events.now();
  for (const auto& [number, row] : disk.jobs) {
    if (is_terminal(row.state)) continue;
    const job::Standing job = standing_in(row.body);
    const std::string topic = topic_of(number);
    if (job.attempts == 0 || job.waits() || topic.empty() || succeeding.contains(topic) ||
        before.useful_runs[topic] != state.useful_runs[topic])
      continue;
    Failing& failing = state.failing[number] =
        before.failing.emplace(number, Failing{job.attempts}).first->second;
    const job::QueueSpec& queue = owner.peer()->owner()->queues().of(topic, {});
    const bool counts =
        job.attempts > failing.attempts && !running.contains(topic) && !queue.suspended;
    if (counts && failing.idle_at != kNever) failing.waited += now - failing.idle_at;
    failing.idle_at = counts ? now : kNever;
    const auto reports_it = [&](const call::WaitingWork& work) {
      return work.cause == call::WaitingWork::Cause::kUnsuccessful && work.subject == queue.name;
    };
    // The owner may take until the next check to look at the topic.
    if (job.attempts < failing.attempts + 3 || failing.waited < kReportedWithin ||
        !std::exchange(failing.is_overdue, true) || std::ranges::any_of(report.waits, reports_it))
      continue;
    if (owner.is_writing()) continue;  // The write may end the job, so a later check decides.
    world_.ledger.broken(Check::kStalls, "m" + std::to_string(owner.plan().number) +
                                             " does not report that topic " + topic + " fails");
  }
}

void StallRule::check(const Machine& owner, const call::ProgressReport& report) {
  using Work = call::WaitingWork;
  // A hung disk is a stall of its own, which stands for all topics.
  if (owner.peer()->owner() == nullptr ||
      std::ranges::count(report.waits, Work::Cause::kUnfinishedWrite, &Work::cause) > 0)
    return forget(owner);
  Owner& state = owners_[owner.plan().number];
  Owner before = std::exchange(
      state,
      {owner.incarnation(), world_.ledger.useful_runs(), {}, world_.ledger.activities().size()});
  const Shadow::Image& disk = owner.shadow().written();
  for (const auto& [number, row] : disk.jobs) {
    if (row.state == JobState::kSucceeded && disk.tags.contains(number))
      state.succeeded.insert(number);
  }
  if (before.life != state.life) return;
  const MonoTime now = world_.events.now();
  auto useful_runs = state.useful_runs;
  world_.ledger.evaluated({Check::kStalls});
  check_failures(owner, report, before, state);
  for (const auto& [topic, excuse] : due_topics(owner, runs_since(owner, before.activities))) {
    if (before.useful_runs[topic] != useful_runs[topic]) continue;
    Wait& wait = state.waits[topic] = before.waits.emplace(topic, Wait{now, now}).first->second;
    wait.unexcused_since = std::min(wait.unexcused_since, now);
    if (excuse) wait = {wait.since, kNever, excuse};
    const auto& queue = owner.peer()->owner()->queues().of(topic, {}).name;
    const auto reports_it = [&](const Work& work) {
      return work.subject == queue && work.age >= progress::kShortestStall;
    };
    if (now - wait.since < kReportedWithin || std::ranges::any_of(report.waits, reports_it))
      continue;
    if (wait.last_excuse &&
        world_.ledger.excuses(*wait.last_excuse, now - kReportedWithin < wait.unexcused_since))
      continue;
    if (owner.is_writing()) continue;  // The write may start a run, so a later check decides.
    world_.ledger.broken(Check::kStalls, "m" + std::to_string(owner.plan().number) +
                                             " does not report that topic " + topic +
                                             " stands still");
  }
}

}  // namespace headrace::sim
