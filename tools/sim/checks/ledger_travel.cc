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

bool Ledger::is_promised(const Tracked& tracked) const {
  return is_shared(tracked) && !travel_->forced;
}

bool Ledger::may_be_doubled(const JobId& id) const {
  return std::ranges::any_of(
      jobs_, [&](const Tracked& tracked) { return may_be_doubled(tracked) && tracked.id == id; });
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

// A former host stores a repeated add although the set may have the job. Each node that got the add
// has one new owner. The time of a repeat proves nothing, because the add can be delayed.
unsigned Ledger::most_copies(const Tracked& tracked) const {
  if (!dissolution_has_begun_) return 1;
  return std::clamp(tracked.sends, 1U, 1 + static_cast<unsigned>(tracked.sent_to.size()));
}

// A job gives up its order once a hand-over has put it into a transfer batch, even if that transfer batch never leaves.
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
void Ledger::check_limits(MachineNumber owner) {
  std::set<wire::Token> places;
  for (MachineNumber at = 0; at < shadows_.size(); ++at) {
    for (const auto& [number, token] : shadows_[at]->written().active) {
      const auto sent = dispatches_.find(token);
      if (sent == dispatches_.end() || !is_shared(job(sent->second.tag))) continue;
      places.insert({token.life, sent->second.place});
      if (at != owner) broken(Check::kLimits, "two owners have jobs of one queue out");
    }
  }
  if (places.size() > travel_->concurrency)
    broken(Check::kLimits, "jobs are out in " + std::to_string(places.size()) + " places at once");
}

// Of a job that begins. Of two that one node took one after the other, the first runs first.
void Ledger::check_shared(const Tracked& tracked) {
  const JobPlan& plan = tracked.plan;
  for (const Tracked& other : jobs_) {
    if (other.runs == 0 || &other == &tracked) continue;
    const auto pair = [&] {
      return "job " + std::to_string(plan.tag) + " begins after job " +
             std::to_string(other.plan.tag);
    };
    if (!plan.unique.empty() && other.plan.unique == plan.unique && other.plan.topic == plan.topic)
      broken(Check::kLimits, pair() + ", which has its unique key");
    if (!plan.key.empty() && other.plan.key == plan.key && other.adder == tracked.adder &&
        other.asked_as > tracked.added_as && !tracked.handed_over && !may_be_doubled(tracked))
      broken(Check::kOrder, pair() + " of its key, which was added later");
  }
}

// Of a job that begins, and is not yet among the runs.
void Ledger::check_order_of_adder(const Tracked& tracked) {
  if (may_be_doubled(tracked)) return;  // Its two copies would count as two jobs of one adder.
  const auto is_in_line = [&](const Tracked& other) {
    return other.plan.key == tracked.plan.key && other.adder == tracked.adder &&
           !may_be_doubled(other);
  };
  const auto name = "job " + std::to_string(tracked.plan.tag) + " begins ";
  for (const Tracked& other : jobs_) {
    if (is_in_line(other) && other.runs > 0 && other.asked_as > tracked.added_as)
      broken(Check::kOrder, name + "after the later job " + std::to_string(other.plan.tag));
  }
  for (const auto& [token, run] : runs_) {
    if (is_in_line(job(run.tag)) && !run.stood_still)
      broken(Check::kOrder, name + "beside job " + std::to_string(run.tag) + " of its adder");
  }
}

void Ledger::final_places() {
  std::map<JobId, unsigned> places;
  for (const Shadow* shadow : shadows_) {
    for (const auto& [number, row] : shadow->written().jobs) {
      if (!row.moved && ++places[row.id] == 2 && !may_be_doubled(row.id))
        broken(Check::kOneOutcome, row.id.hex() + " is at two owners");
    }
  }
  for (const Tracked& tracked : jobs_) {
    if (tracked.call == AddState::kAdded && !places.contains(*tracked.id))
      missing(tracked, "from all owners");
  }
}

}  // namespace headrace::sim
