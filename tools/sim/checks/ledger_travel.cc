// The checkers of jobs that change their owner: each is somewhere, once; a queue of the cluster keeps its
// order, its concurrency and its unique keys, unless it was moved by force.
#include <algorithm>
#include <utility>

#include "core/job_store/transfer_batch.h"
#include "core/outbox/messages.h"
#include "tools/sim/checks/ledger.h"
#include "tools/sim/checks/line_history.h"

namespace headrace::sim {

bool Ledger::is_shared(const Tracked& tracked) const {
  return travel_ && tracked.plan.topic != "work.b.c";
}

void Ledger::force_ends() {
  --open_forces_;
  forces_ended_as_ = ++moments_;
}

bool Ledger::meets_force(const Tracked& tracked) const {
  return is_shared(tracked) && (open_forces_ > 0 || tracked.asked_as < forces_ended_as_);
}

// The WorkflowLedger judges the copies of a root.
bool Ledger::excuses_copies(const JobId& id) {
  return std::ranges::any_of(jobs_, [&](const Tracked& tracked) {
    return tracked.id == id && (tracked.plan.repeats || excuses_copies(tracked));
  });
}

// A warning covers the jobs that existed then, if a hand-over has separated the two jobs and the
// node that warns has had one of them.
bool Ledger::excuses_overtaking(const Tracked& earlier, const Tracked& later) {
  const bool are_apart = earlier.handed_over || later.handed_over;
  const bool is_logged = std::ranges::any_of(order_abandoned_as_, [&](const auto& warning) {
    const auto had = [&](const Tracked& one) {
      return one.id && shadows_[warning.first]->written().find(*one.id) != nullptr;
    };
    return earlier.asked_as < warning.second && (had(earlier) || had(later));
  });
  return excuses(Exemption::kOrderAbandoned, are_apart && is_logged) ||
         excuses(Exemption::kForcedMove, meets_force(earlier)) || excuses_copies(earlier) ||
         excuses_copies(later);
}

// Until the first attempt, the set is the only owner that takes adds, and no add has two jobs.
void Ledger::dissolution_begins() {
  if (std::exchange(dissolution_has_begun_, true)) return;
  const Shadow::Image& set = shadows_.front()->written();
  std::set<Tag> seen;
  for (const auto& [number, row] : set.jobs) {
    const auto tag = set.tags.find(number);
    if (row.moved || tag == set.tags.end() || seen.insert(tag->second).second) continue;
    broken(Check::kClientOnce,
           "job " + std::to_string(tag->second) + " is stored twice before the dissolution");
  }
}

// Only after a dissolution can the nodes of one caller have different owners.
bool Ledger::excuses_copies(const Tracked& tracked) {
  std::size_t copies = 0;
  bool was_in_set = false, is_logged = false;
  for (MachineNumber at = 0; at < shadows_.size(); ++at) {
    for (const auto& [number, row] : shadows_[at]->written().jobs) {
      if (row.id != tracked.id) continue;
      if (!row.moved) ++copies;
      was_in_set |= at == 0;
      is_logged |= tracked.asked_as < successor_given_up_as_[at];
    }
  }
  if (!dissolution_has_begun_ || copies < 2) return false;
  return excuses(Exemption::kRepeatElsewhere, !was_in_set && copies <= tracked.sent_to.size()) ||
         excuses(Exemption::kSilentSuccessor, is_logged);
}

void Ledger::rows_stored(const WriteBatch& batch) {
  if (!travel_) return;
  for (const Changes changes(batch); const auto& [name, line] : changes.lines) {
    for (const BytesView row : line.appended) {
      const auto transfer = job::read_transfer(row);
      if (!transfer || transfer->label.purpose != job::TransferLabel::Purpose::kBequest) continue;
      for (const auto& one : transfer->jobs) job(tag_of(one.params)).handed_over = true;
    }
  }
}

void Ledger::rows_sent(wire::Reader& in) {
  outbox::Rows rows;
  if (!travel_ || !outbox::read_message(in, rows) || rows.rows.empty()) return;
  const auto transfer = job::read_transfer(wire::Reader(rows.rows).bin(SIZE_MAX));
  if (!transfer) return broken(Check::kProtocol, "a parcel cannot be read");
  static constexpr std::array kPurposes{"jobs sent home", "jobs moved", "jobs handed over",
                                        "failed jobs moved", "parcels of events"};
  travelled_[kPurposes.at(static_cast<std::size_t>(transfer->label.purpose))] +=
      transfer->jobs.size();
  travelled_["unique keys moved"] += transfer->label.keys.size();
}

// By what is on record at all owners, as this one dispatches.
void Ledger::check_limits(MachineNumber owner, const Tracked& tracked) {
  std::set<wire::Token> places;
  bool is_forced = meets_force(tracked);
  for (MachineNumber at = 0; at < shadows_.size(); ++at) {
    for (const auto& [number, token] : shadows_[at]->written().active) {
      const auto sent = dispatches_.find(token);
      if (sent == dispatches_.end() || !is_shared(job(sent->second.tag))) continue;
      places.insert({token.life, sent->second.place});
      is_forced |= meets_force(job(sent->second.tag));
      if (at != owner && !excuses(Exemption::kForcedMove, is_forced))
        broken(Check::kLimits, "two owners have jobs of one queue out");
    }
  }
  if (places.size() > travel_->concurrency && !excuses(Exemption::kForcedMove, is_forced))
    broken(Check::kLimits, "jobs are out in " + std::to_string(places.size()) + " places at once");
}

// Of a job that begins.
void Ledger::check_shared(const Tracked& tracked) {
  const JobPlan& plan = tracked.plan;
  for (const Tracked& other : jobs_) {
    if (other.runs == 0 || &other == &tracked || plan.unique.empty()) continue;
    if (other.plan.unique != plan.unique || other.plan.topic != plan.topic) continue;
    if (excuses(Exemption::kForcedMove, meets_force(tracked) || meets_force(other))) continue;
    broken(Check::kLimits, "job " + std::to_string(plan.tag) + " begins after job " +
                               std::to_string(other.plan.tag) + ", which has its unique key");
  }
}

// Of a job that begins, and is not yet among the runs. The jobs of one adder and key stay in order at
// whichever owners.
void Ledger::check_order_of_adder(const Tracked& tracked) {
  const auto is_in_line = [&](const Tracked& other) {
    return other.plan.key == tracked.plan.key && other.adder == tracked.adder;
  };
  const auto name = "job " + std::to_string(tracked.plan.tag) + " begins ";
  for (const Tracked& other : jobs_) {
    if (is_in_line(other) && other.runs > 0 && other.asked_as > tracked.added_as &&
        !excuses_overtaking(tracked, other))
      broken(Check::kOrder, name + "after the later job " + std::to_string(other.plan.tag));
  }
  for (const auto& [token, run] : runs_) {
    const Tracked& other = job(run.tag);
    if (is_in_line(other) && !excuses(Exemption::kPausedHandler, run.stood_still) &&
        !excuses_overtaking(other, tracked) && !excuses_overtaking(tracked, other))
      broken(Check::kOrder, name + "beside job " + std::to_string(run.tag) + " of its adder");
  }
}

void Ledger::final_places() {
  std::map<JobId, unsigned> places;
  for (const Shadow* shadow : shadows_) {
    for (const auto& [number, row] : shadow->written().jobs) {
      if (!row.moved && ++places[row.id] == 2 && !excuses_copies(row.id))
        broken(Check::kOneOutcome, row.id.hex() + " is at two owners");
    }
  }
  for (const Tracked& tracked : jobs_) {
    if (tracked.call == AddState::kAdded && !places.contains(*tracked.id))
      missing(tracked, "from all owners");
  }
}

}  // namespace headrace::sim
