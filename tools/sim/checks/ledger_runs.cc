// The checkers of what runs beside what: the order of keys, concurrency, and probation.
#include <algorithm>

#include "tools/sim/checks/ledger.h"

namespace headrace::sim {

void Ledger::check_company(MachineNumber machine, const job::HeldJob& held) {
  const Tag tag = tag_of(held.params);
  Tracked& tracked = job(tag);
  const auto name = "job " + std::to_string(tag);
  const KeyAt key{is_shared(tracked) ? NodeId{} : held.from.node, tracked.plan.key};
  activities_.push_back({tag, machine});
  if (!key.second.empty()) evaluated({Check::kOrder});
  if (held.terms->alone) evaluated({Check::kProbation});
  for (const auto& [token, other] : runs_) {
    const auto beside = name + " begins beside job " + std::to_string(other.tag);
    if (!key.second.empty() && other.key == key &&
        !excuses(Exemption::kPausedHandler, other.stood_still) &&
        !excuses(Exemption::kForcedMove, meets_force(tracked) || meets_force(job(other.tag))))
      broken(Check::kOrder, beside + " of its key");
    if (other.machine == machine && (held.terms->alone || other.alone) && !other.disowned) {
      broken(Check::kProbation, beside + ", and one is to run alone");
    }
  }
  if (travel_ && !key.second.empty()) check_order_of_adder(tracked);
  runs_[held.token] = {tag, machine, key, held.terms->alone};
  if (held.attempt > tracked.plan.max_attempts)
    broken(Check::kDeliveries, name + " has more attempts than it may");
  if (tracked.plan.poison && held.terms->alone &&
      ++tracked.lone_crashes > job::QueueSpec{}.max_crashes && exact_) {
    broken(Check::kProbation, name + " crashes more often than it may");
  }
  if (is_shared(tracked)) {
    check_shared(tracked);
    check_handlers(tracked);
  }
  // A job that has changed its owner can go ahead of lower numbers.
  if (key.second.empty() || is_shared(tracked) || tracked.handed_over) return;
  // What an owner's own handlers ran ahead of its disk, they may run again after its end.
  Latest& latest = latest_[key];
  if (held.number < latest.number &&
      !excuses(Exemption::kEarlyStart, latest.at_owner_in.value_or(held.life) != held.life)) {
    broken(Check::kOrder, name + " begins after a later one of its key");
  }
  latest = {held.number, ids_[machine] == held.from.node ? std::optional(held.life) : std::nullopt};
}

// Handlers count, whatever their owner has on record: one that is cut off must have stopped.
void Ledger::check_handlers(const Tracked& tracked) {
  std::uint64_t running = 0, awake = 0, unforced = 0;
  for (const auto& [token, run] : runs_) {
    if (!is_shared(job(run.tag))) continue;
    ++running;
    if (!run.stood_still) ++awake;
    if (!run.stood_still && !meets_force(job(run.tag))) ++unforced;
  }
  const auto most = travel_->concurrency;
  if (running <= most || excuses(Exemption::kPausedHandler, awake <= most) ||
      excuses(Exemption::kForcedMove, unforced <= most))
    return;
  broken(Check::kLimits, "job " + std::to_string(tracked.plan.tag) + " makes " +
                             std::to_string(running) + " handlers run at once");
}

void Ledger::run_ended(const wire::Token& token, JobEnd::Kind kind) {
  ends_.try_emplace(token, kind);
  if (const auto run = runs_.find(token); run != runs_.end() && kind == JobEnd::Kind::kOk) {
    ++useful_runs_[job(run->second.tag).plan.topic];
    activities_.push_back({run->second.tag, run->second.machine});
  }
  runs_.erase(token);
}

// Such a run is no attempt, and only its owner knows whether it ends the job.
void Ledger::run_refused(MachineNumber machine, job::ConsumerNumber consumer,
                         const job::HeldJob& held) {
  run_ended(held.token, JobEnd::Kind::kFail);
  Tracked& tracked = job(tag_of(held.params));
  --tracked.runs;
  if (exact_) evaluated({Check::kBrokenWorkers});
  if (!tracked.refused_by.emplace(machine, consumer).second && exact_ &&
      !tracked.plan.runs_nowhere) {
    broken(Check::kBrokenWorkers,
           "job " + std::to_string(tracked.plan.tag) + " returns to a broken worker");
  }
}

void Ledger::worker_paused(const std::string& note) {
  if (exact_ && note.find(kCannotRun) == std::string::npos) broken(Check::kBrokenWorkers, note);
}

void Ledger::worker_resumed() {
  for (Tracked& tracked : jobs_) tracked.refused_by.clear();
}

void Ledger::run_disowned(const wire::Token& token) {
  if (const auto at = runs_.find(token); at != runs_.end()) at->second.disowned = true;
}

std::vector<Ledger::Activity> Ledger::handlers_at_work() const {
  std::vector<Activity> handlers;
  for (const auto& [token, run] : runs_) {
    if (!run.disowned && !run.stood_still && !ends_.contains(token))
      handlers.push_back({run.tag, run.machine});
  }
  return handlers;
}

// No handler can heed anything meanwhile.
void Ledger::stands_still(MachineNumber machine) {
  out_of_touch(machine);
  for (auto& [token, run] : runs_) run.stood_still |= run.machine == machine;
}

// A run that has stopped in time is gone by the end of the absence, so it is counted here.
void Ledger::long_absence_begins(MachineNumber machine) {
  for (const auto& [token, run] : runs_) {
    if (run.machine == machine && run.stood_still && !run.key.second.empty())
      evaluated({Check::kLeasesEnd});
  }
}

void Ledger::expect_leases_ended(MachineNumber machine) {
  for (const auto& [token, run] : runs_) {
    const auto& [owner, key] = run.key;
    if (run.machine == machine && run.stood_still && !key.empty() && owner != ids_[machine])
      broken(Check::kLeasesEnd, "job " + std::to_string(run.tag) + " runs on without a lease");
  }
}

void Ledger::check_fate(const Tracked& tracked, const JobInfo& info) {
  const auto name =
      "job " + std::to_string(tracked.plan.tag) + " is " + std::string(to_string(info.state));
  if (tracked.stopped && info.state != JobState::kStopped)
    broken(Check::kOneOutcome, name + ", and was told to be stopped");
  if (!exact_) return;
  if (tracked.plan.runs_nowhere != (info.error == kCannotRun)) {
    broken(Check::kBrokenWorkers, name + " with the error '" + info.error + "'");
  }
  if (tracked.plan.poison != (info.crashes > 0) ||
      (tracked.plan.poison && info.state != JobState::kGivenUp)) {
    broken(Check::kProbation, name + " with " + std::to_string(info.crashes) + " crashes");
  }
}

}  // namespace headrace::sim
