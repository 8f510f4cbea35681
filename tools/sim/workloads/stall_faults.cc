#include "tools/sim/workloads/stall_faults.h"

#include <algorithm>

#include "core/value/value_codec.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kStandstillPeriod{80}, kStandstillLasts{45};
constexpr std::chrono::seconds kStallEndsWithin{34};  // A job that was handed back pauses for 30 s.
constexpr auto kStallNamedWithin = progress::kShortestStall + std::chrono::seconds{15};

// The part that must be reported. Empty for a requested wait, and for the lack of a worker.
std::optional<progress::Part> part_stalled_by(Standstill kind) {
  switch (kind) {
    case Standstill::kHungDisk: return progress::Part::kStore;
    case Standstill::kDeafHandlers: return progress::Part::kConsumer;
    case Standstill::kHandBacks: return progress::Part::kQueue;
    case Standstill::kWriteOff: return progress::Part::kHost;
    default: return std::nullopt;
  }
}

bool has_faults(const Scenario& scenario) {
  return !scenario.exact || scenario.has_set() || scenario.owner_kills > 0;
}

}  // namespace

void StallFaults::plan() {
  look();
  if (!scenario_.standstills) return;
  // Without a time limit, the long jobs would count as hung after the many short ones.
  world_.events.after(kStandstillPeriod / 8, [this] { set_queue({{"time_limit", 3600}}); });
  std::vector kinds{Standstill::kHungDisk, Standstill::kDeafHandlers, Standstill::kHandBacks,
                    Standstill::kWriteOff, Standstill::kLongJobs,     Standstill::kSuspension,
                    Standstill::kNoWorkers};
  for (Nanos begin = kStandstillPeriod / 4; !kinds.empty(); begin += kStandstillPeriod) {
    std::swap(kinds[world_.random.below(kinds.size())], kinds.back());
    const Standstill kind = kinds.back();
    kinds.pop_back();
    world_.events.after(begin, [this, kind] {
      current_ = kind;
      reported_.clear();
      set(kind, true);
    });
    world_.events.after(begin + kStandstillLasts, [this, kind] { end(kind); });
    world_.events.after(begin + kStandstillLasts + kStallEndsWithin,
                        [this] { current_ = Standstill::kNone; });
  }
}

void StallFaults::set_queue(const ParamSet& options) {
  machines_.front()->request(
      call::ChangeQueue{{}, call::ChangeQueue::How::kSet, "default", options},
      [](const Result<Answer>&) {});
}

void StallFaults::set(Standstill kind, bool on) {
  world_.trace.line(world_.events.now(), "standstill " + std::to_string(static_cast<int>(kind)) +
                                             (on ? " begins" : " ends"));
  Machine& first = *machines_.front();
  const auto ignore = [](const Result<Answer>&) {};
  if (kind == Standstill::kDeafHandlers) set_queue({{"time_limit", on ? 1 : 3600}});
  if (kind == Standstill::kSuspension) set_queue({{"suspended", on}});
  if (kind == Standstill::kNoWorkers) set_queue({{"nodes", on ? Value("rack = 1") : Value()}});
  if (kind == Standstill::kWriteOff) {
    first.change("$store." + machines_.at(1)->id().hex(), on ? *encode(Value(false)) : Bytes{},
                 kStandstillLasts, ignore);
  }
  for (const auto& machine : machines_) machine->set_standstill(on ? kind : Standstill::kNone);
}

void StallFaults::end(Standstill kind) {
  const auto has_lasted = [&](const auto& machine) {
    return world_.events.now() - kStallNamedWithin >= machine->held_up_since();
  };
  const auto part = part_stalled_by(kind);
  const bool is_due = kind == Standstill::kWriteOff || std::ranges::any_of(machines_, has_lasted);
  if (part && is_due && !reported_.contains(*part)) {
    world_.ledger.broken(Check::kStalls,
                         "no node reports standstill " + std::to_string(static_cast<int>(kind)));
  }
  set(kind, false);
}

// Counts the runs of the topic's jobs since its last success, including hand-backs. A report may
// predate a success since the previous look, so only an earlier success restarts the count.
std::size_t StallFaults::unsuccessful_runs(const Ledger::Tracked& named) const {
  const auto is_of_topic = [&](const Ledger::Tracked& job) {
    return job.plan.topic == named.plan.topic && job.owner == named.owner && job.runs > 0;
  };
  const auto has_succeeded = [](const Ledger::Tracked& job) {
    return !job.ends.empty() && job.plan.end == JobEnd::Kind::kOk &&
           job.plan.fails < job.plan.max_attempts;
  };
  std::uint64_t last_success = 0;
  for (const auto& job : world_.ledger.jobs()) {
    if (is_of_topic(job) && has_succeeded(job) && job.ran_as <= previous_look_)
      last_success = std::max(last_success, job.ran_as);
  }
  std::size_t runs = 0;
  for (const auto& job : world_.ledger.jobs()) {
    if (is_of_topic(job) && (job.in_hand || job.ran_as > last_success))
      runs += job.runs - (has_succeeded(job) ? 1 : 0);
  }
  return runs;
}

// Repeated failures are a fault in any scenario. The stall must name a job that has failed. One
// failure is enough only if the same stall has named another such job before.
bool StallFaults::follows_failures(const Machine& owner, const call::WaitingWork& work) {
  const auto& jobs = world_.ledger.jobs();
  const auto named =
      std::ranges::find_if(jobs, [&](const auto& one) { return one.id == work.job; });
  if (work.cause == call::WaitingWork::Cause::kUnsuccessful && named != jobs.end())
    return named->runs > 0 && unsuccessful_runs(*named) >= 3;
  const unsigned failures = named != jobs.end() ? std::min(named->plan.fails, named->runs) : 0;
  if (failures == 0) return false;
  const MonoTime now = world_.events.now();
  auto& blamed = blamed_[{owner.plan().number, work.topic}];
  std::erase_if(blamed, [&](const auto& one) { return one.second < now - work.age; });
  blamed[named->plan.tag] = now;
  return failures > 1 || blamed.size() > 1;
}

void StallFaults::look() {
  world_.events.after(std::chrono::seconds{2}, [this] { look(); });
  const auto expected = part_stalled_by(current_);
  for (const auto& machine : machines_) {
    if (!machine->up() || machine->paused()) {
      rule_.forget(*machine);
      continue;
    }
    auto report = machine->peer()->progress();
    if (world_.plant == Plant::kHidesStalls)
      std::erase_if(report.waits, [](const auto& work) { return !work.topic.empty(); });
    rule_.check(*machine, report);
    for (const auto& stall : progress::find_stalls(report, progress::kShortestStall)) {
      seen_.insert(stall.work.cause);
      reported_.insert(stall.part);
      // Handlers that hold all slots stall their queue as well, and their runs are unsuccessful.
      const bool follows =
          (current_ == Standstill::kDeafHandlers && stall.part == progress::Part::kQueue) ||
          (stall.part == progress::Part::kTopic &&
           (current_ == Standstill::kDeafHandlers || current_ == Standstill::kHandBacks));
      const bool is_false = scenario_.standstills ? stall.part != expected && !follows
                                                  : !has_faults(scenario_) &&
                                                        stall.work.age >= progress::kUsualMaxWait;
      if (follows_failures(*machine, stall.work) || !is_false) continue;
      const auto name = "m" + std::to_string(machine->plan().number);
      world_.ledger.broken(Check::kStalls, "a false alarm: " + progress::describe(stall, name));
    }
  }
  previous_look_ = world_.ledger.moment();
}

}  // namespace headrace::sim
