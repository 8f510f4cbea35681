// The checkers of jobs that change their owner: each is somewhere, once; a queue of the cluster keeps its
// order, its concurrency and its unique keys, unless it was moved by force.
#include <algorithm>
#include <utility>

#include "core/call/calls.h"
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
    return tracked.plan.repeats ? tracked.plan.id == id
                                : tracked.id == id && excuses_copies(tracked);
  });
}

bool Ledger::is_unfinished_at(MachineNumber machine, const Tracked& tracked) const {
  const Shadow::Row* row = tracked.id ? shadows_[machine]->written().find(*tracked.id) : nullptr;
  return row != nullptr && !row->moved && !is_terminal(row->state);
}

std::string Ledger::with_places(const Tracked& tracked) const {
  std::string places;
  for (MachineNumber at = 0; tracked.id && at < shadows_.size(); ++at) {
    if (const Shadow::Row* row = shadows_[at]->written().find(*tracked.id))
      places += (row->moved ? ", left m" : ", at m") + std::to_string(at);
  }
  return "job " + std::to_string(tracked.plan.tag) + " (of m" + std::to_string(tracked.adder) +
         places + ")";
}

// A warning covers only the jobs that are unfinished at that moment. If the warning names a queue, or
// the node that has the earlier jobs, the warning covers only the jobs of that queue or node.
void Ledger::order_abandoned(MachineNumber machine, const std::string& warning) {
  const auto says = [&](const std::string& words) {
    return warning.find(words) != std::string::npos;
  };
  std::optional<MachineNumber> holder;
  for (MachineNumber at = 1; at < shadows_.size(); ++at) {
    if (says("node m" + std::to_string(at) + " has been ")) holder = at;
  }
  for (const Tracked& tracked : jobs_) {
    if (tracked.plan.key.empty() || (says(" queue default") && is_shared(tracked)) ||
        (says(" queue shared") && !is_shared(tracked)))
      continue;
    bool is_unfinished = tracked.call == AddState::kAsked;  // Its first write is under way.
    for (MachineNumber at = 0; at < shadows_.size(); ++at)
      is_unfinished |= is_unfinished_at(at, tracked);
    // The holder may have passed the job on, or the job may be on its way to the holder.
    const bool is_held =
        !holder || (tracked.id && shadows_[*holder]->written().find(*tracked.id) != nullptr) ||
        (tracked.handed_over && is_unfinished_at(machine, tracked));
    if (is_unfinished && is_held) may_be_overtaken_.insert(tracked.plan.tag);
  }
}

// Membership needs a few seconds to notice a return, so absences with a short gap count as one.
void Ledger::absence(MonoTime from, MonoTime until) {
  constexpr Millis kReturnNoticedWithin{8'000};
  if (from > absent_until_) absent_since_ = from;
  absent_until_ = std::max<MonoTime>(absent_until_, until + kReturnNoticedWithin);
}

// The order of a cluster queue is given up for other causes than a time limit.
void Ledger::check_warning(MonoTime now, const std::string& warning, Millis limit) {
  if (!times_warnings || warning.find("queue shared") != std::string::npos) return;
  if (now > absent_until_ || now - limit < absent_since_)
    broken(Check::kWarnsInTime, "no node has been away for so long: " + warning);
}

// Of a job that has just been acknowledged as new. The cluster queue has check_shared() instead.
void Ledger::check_unique_key(const Tracked& tracked) {
  const JobPlan& plan = tracked.plan;
  if (plan.unique.empty() || is_shared(tracked) ||
      tracked.adder >= ids_.size() - retired_shadows_.size())
    return;
  for (const Tracked& other : jobs_) {
    if (other.call != AddState::kAdded || other.added_as > tracked.asked_as ||
        other.adder != tracked.adder || other.plan.unique != plan.unique ||
        other.plan.topic != plan.topic)
      continue;
    // The job's old owner may not have recorded yet that the new owner has accepted the job.
    bool is_unfinished = false, has_finished = false;
    for (MachineNumber at = 0; at < shadows_.size(); ++at) {
      const Shadow::Row* row = shadows_[at]->written().find(*other.id);
      is_unfinished |= is_unfinished_at(at, other);
      has_finished |= row != nullptr && !row->moved && is_terminal(row->state);
    }
    const bool is_logged = std::ranges::any_of(successor_given_up_as_, [&](const auto& warning) {
      return other.asked_as < warning.second;
    });
    const auto has_met = [&](const Tracked& third) {
      return third.id && third.adder != other.adder && third.asked_as < tracked.asked_as &&
             third.plan.unique == plan.unique && third.plan.topic == plan.topic &&
             std::ranges::any_of(shadows_, [&](const Shadow* at) {
               return at->written().find(*third.id) != nullptr &&
                      at->written().find(*other.id) != nullptr;
             });
    };
    const bool is_merged =
        !plan.has_window() && other.handed_over && std::ranges::any_of(jobs_, has_met);
    if (!(plan.has_window() || (is_unfinished && !has_finished)) ||
        excuses(Exemption::kSilentSuccessor, is_logged) ||
        excuses(Exemption::kMergedKeys, is_merged))
      continue;
    broken(Check::kUniqueKeys, with_places(tracked) + " is added although " + with_places(other) +
                                   " holds its unique key");
  }
}

bool Ledger::excuses_overtaking(const Tracked& earlier, const Tracked& later) {
  const auto has_only_earlier = [&](const Shadow* at) {
    return earlier.id && later.id && at->written().find(*earlier.id) != nullptr &&
           at->written().find(*later.id) == nullptr;
  };
  // The jobs of a cluster queue meet again at its home.
  const bool are_apart = earlier.handed_over || later.handed_over || earlier.owner != later.owner ||
                         (is_shared(earlier) && std::ranges::any_of(shadows_, has_only_earlier));
  const bool is_logged = may_be_overtaken_.contains(earlier.plan.tag);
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
      was_in_set |= at == 0 || at >= ids_.size() - retired_shadows_.size();
      is_logged |= tracked.asked_as < successor_given_up_as_[at];
    }
  }
  if (!dissolution_has_begun_ || copies < 2) return false;
  return excuses(Exemption::kRepeatElsewhere,
                 (!was_in_set || tracked.has_excused_copy) && copies <= tracked.sent_to.size()) ||
         excuses(Exemption::kSilentSuccessor, is_logged);
}

void Ledger::add_sent(MachineNumber to, wire::Reader& add) {
  const call::Join skip_payload = [](std::uint64_t) { return Bytes{}; };
  const call::Any decoded = call::decode(add, call::AddJobs::kKind, skip_payload).value();
  for (const NewJob& one : std::get<call::AddJobs>(decoded).jobs)
    job(tag_of(one.params)).sent_to.insert(to);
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
                                        "finished jobs moved", "parcels of events"};
  travelled_[kPurposes.at(static_cast<std::size_t>(transfer->label.purpose))] +=
      transfer->jobs.size();
  travelled_["unique keys moved"] += transfer->label.keys.size();
}

// By what is on record at all owners, as this one dispatches.
void Ledger::check_limits(MachineNumber owner, const Tracked& tracked) {
  evaluated({Check::kLimits});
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
  for (const Tracked& other : jobs_) {
    if (is_in_line(other) && other.runs > 0 && other.asked_as > tracked.added_as &&
        !excuses_overtaking(tracked, other))
      broken(Check::kOrder, with_places(tracked) + " begins after the later " + with_places(other));
  }
  for (const auto& [token, run] : runs_) {
    const Tracked& other = job(run.tag);
    if (is_in_line(other) && !excuses(Exemption::kPausedHandler, run.stood_still) &&
        !excuses_overtaking(other, tracked) && !excuses_overtaking(tracked, other))
      broken(Check::kOrder, with_places(tracked) + " begins beside " + with_places(other));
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
