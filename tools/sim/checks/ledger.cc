#include "tools/sim/checks/ledger.h"

#include <algorithm>

#include "headrace/limits/jobs.h"

namespace headrace::sim {
namespace {

constexpr std::size_t kTold = 5;  // violations of one check that are spelt out

std::string named(Tag tag) { return "job " + std::to_string(tag); }
std::string named(const wire::Token& token) {
  return "token " + std::to_string(token.life % 10'000) + "/" + std::to_string(token.number);
}

}  // namespace

const char* name_of(Check check) {
  static constexpr std::array<const char*, kChecks> kNames = {"nothing acknowledged is lost",
                                                              "one outcome a job",
                                                              "never above the high mark",
                                                              "nothing before its commit",
                                                              "all done in the end",
                                                              "nothing runs needlessly",
                                                              "deliveries are bounded",
                                                              "calls are answered rightly",
                                                              "jobs arrive whole",
                                                              "views converge",
                                                              "silence at rest",
                                                              "frames are well formed",
                                                              "shared records converge",
                                                              "no acknowledged change is lost",
                                                              "events come once and in order",
                                                              "events come only where wanted",
                                                              "events reach whom the rules name",
                                                              "requests end once, with their answers",
                                                              "keys keep their order",
                                                              "only who crashes is charged",
                                                              "durable events are accounted for",
                                                              "rows are stored once and in order",
                                                              "rows are handled, again only with cause",
                                                              "transactions are all or none",
                                                              "streams diverge only by a restore",
                                                              "attempts are charged where due",
                                                              "outboxes and inboxes drain",
                                                              "limits hold over the cluster",
                                                              "a time fires once",
                                                              "a time fires when it may",
                                                              "no time is missing",
                                                              "invariants hold after each turn",
                                                              "a broken worker ruins no job",
                                                              "a replica set has one primary",
                                                              "a quorum keeps the set running",
                                                              "an active job has a worker",
                                                              "replicas are equal at rest",
                                                              "stalls are reported, and only stalls",
                                                              "a client's acknowledged adds are kept",
                                                              "a client's adds are stored once",
                                                              "a client's adds keep their order",
                                                              "no parent starts early",
                                                              "parents see the recorded outcomes",
                                                              "every workflow finishes",
                                                              "no parent is reported as stuck",
                                                              "no outcome is left behind",
                                                              "stores and leaves see each other",
                                                              "a farm works again after a failover",
                                                              "each worker gets jobs again",
                                                              "leases end during an absence",
                                                              "slow links carry no copies",
                                                              "stops and retries cover whole workflows",
                                                              "a stop by filter misses no job",
                                                              "a stop by filter starts no parent",
                                                              "unique keys follow their jobs",
                                                              "no warning before its time limit",
                                                              "results are returned whole",
                                                              "retained events converge",
                                                              "missed events are counted"};
  return kNames.at(static_cast<std::size_t>(check));
}

void Ledger::add_machine(const Shadow* shadow, NodeId id) {
  shadows_.push_back(shadow);
  ids_.push_back(id);
}

void Ledger::replace_machine(MachineNumber machine, NodeId id) {
  // A copy that arises outside the sets can move into the next set.
  for (Tracked& tracked : jobs_) tracked.has_excused_copy = excuses_copies(tracked);
  retired.insert(ids_.at(machine));
  add_machine(&retired_shadows_.emplace_back(*shadows_[machine]), std::exchange(ids_[machine], id));
}

MachineNumber Ledger::machine_of(const NodeId& id) const {
  return static_cast<MachineNumber>(std::find(ids_.begin(), ids_.end(), id) - ids_.begin());
}

std::optional<MachineNumber> Ledger::worker_of(const wire::Token& token) const {
  const auto at = dispatches_.find(token);
  return at == dispatches_.end() ? std::nullopt : std::optional(machine_of(at->second.to));
}

Ledger::Tracked& Ledger::track(JobPlan plan) {
  plan.tag = static_cast<Tag>(jobs_.size() + 1);
  Tracked tracked;
  tracked.id = plan.id;
  tracked.plan = std::move(plan);
  return jobs_.emplace_back(std::move(tracked));
}

void Ledger::broken(Check check, const std::string& what) {
  auto& told = broken_[static_cast<std::size_t>(check)];
  if (on_broken) on_broken(what);
  if (told.size() < kTold) told.push_back(what);
}

bool Ledger::excuses(Exemption exemption, bool applies) {
  if (applies) ++exemptions_[std::string(kExemptions.at(static_cast<std::size_t>(exemption)).name)];
  return applies;
}

bool Ledger::holds_all() const {
  return std::all_of(broken_.begin(), broken_.end(), [](const auto& told) { return told.empty(); });
}

const Shadow::Row* Ledger::row_of(const JobId& id, bool synced, MachineNumber* owner) const {
  for (MachineNumber i = 0; i < shadows_.size(); ++i) {
    const auto& image = synced ? shadows_[i]->synced() : shadows_[i]->written();
    const auto* row = image.find(id);
    if (row == nullptr) continue;
    if (owner != nullptr) *owner = i;
    return row;
  }
  return nullptr;
}

// --- Calls.

void Ledger::asked(Tag tag, MachineNumber machine) {
  job(tag).call = AddState::kAsked;
  job(tag).adder = machine;
  if (job(tag).asked_as == 0) job(tag).asked_as = ++moments_;
}

void Ledger::added(Tag tag, const JobId& id, Level level, bool from_elsewhere) {
  Tracked& tracked = job(tag);
  if (tracked.call != AddState::kAsked) broken(Check::kAnswers, named(tag) + " was answered twice");
  if (tracked.id && *tracked.id != id) {
    broken(Check::kAnswers, named(tag) + " was acknowledged under another id");
  }
  if (level < tracked.plan.level) {
    broken(Check::kAnswers, named(tag) + " was acknowledged deeper than it was asked for");
  }
  tracked.call = AddState::kAdded;
  tracked.id = id;
  tracked.added_level = level;
  tracked.added_as = ++moments_;
  evaluated({Check::kAnswers});
  if (travel_) check_unique_key(tracked);
  if (level == Level::kMemory) return;
  evaluated({Check::kBeforeCommit});
  MachineNumber owner = 0;
  if (row_of(id, level == Level::kDisk, &owner) == nullptr) {
    // While the answer was on its way to another machine, the owner may have lost what it may lose.
    if (from_elsewhere && excuses(Exemption::kWeakLevel, tracked.may_be_lost)) return;
    return broken(Check::kBeforeCommit, named(tag) + " was acknowledged at level " +
                                            std::string(to_string(level)) + " and is not there");
  }
  tracked.owner = owner;
}

void Ledger::duplicate(Tag tag) {
  const Tracked& tracked = job(tag);
  const auto has_moved_with_key = [&](const Tracked& other) {
    return other.handed_over && other.adder == tracked.adder && other.plan.unique == tracked.plan.unique;
  };
  if (!is_shared(tracked) && std::ranges::any_of(jobs_, has_moved_with_key)) evaluated({Check::kUniqueKeys});
  refused(tag);
}

void Ledger::refused(Tag tag) {
  if (job(tag).call != AddState::kAsked) broken(Check::kAnswers, named(tag) + " was answered twice");
  job(tag).call = AddState::kRefused;
}

void Ledger::unknown(Tag tag) {
  if (job(tag).call != AddState::kAsked) broken(Check::kAnswers, named(tag) + " was answered twice");
  job(tag).call = AddState::kUnknown;
}

// --- What owners say.

void Ledger::item_sent(MachineNumber owner, const NodeId& to, const wire::JobItem& item) {
  const Tag tag = tag_of(item.params);
  if (tag == 0 || tag > jobs_.size()) {
    return broken(Check::kWhole, "an item without the parameters it was added with");
  }
  Tracked& tracked = job(tag);
  if (!tracked.owner || travel_ || tracked.plan.repeats) tracked.owner = owner;
  if (*tracked.owner != owner) {
    broken(Check::kOneOutcome, named(tag) + " is handed out by two owners");
  }
  tracked.in_hand = item.token;
  activities_.push_back({tag, machine_of(to)});
  evaluated({Check::kDeliveries, Check::kOneOutcome});
  job::Terms terms;
  if (!item.terms.empty() && !call::from_bytes(item.terms, terms)) broken(Check::kProtocol, "terms cannot be read");
  const auto place = terms.place != 0 ? terms.place : item.token.number;
  if (terms.granted != 0) ++travelled_["jobs granted"];
  if (place != item.token.number) ++travelled_["jobs in a shared place"];
  if (!dispatches_.emplace(item.token, Dispatch{tag, to, place}).second) {
    broken(Check::kOneOutcome, named(tag) + ": " + named(item.token) + " was given twice");
  }
  if (is_shared(tracked)) check_limits(owner, tracked);
  if (item.deliveries > kMostDeliveries + item.attempt - 1) {
    broken(Check::kDeliveries, named(tag) + " is handed out for the " +
                                   std::to_string(item.deliveries) + "th time at attempt " +
                                   std::to_string(item.attempt));
  }
  if (tracked.plan.level == Level::kMemory) return;
  const bool disk = tracked.plan.level == Level::kDisk;
  const auto& image = disk ? shadows_[owner]->synced() : shadows_[owner]->written();
  // It may have been taken back since, in the batch that was synced with this one.
  if (image.dispatched.contains(item.token)) return;
  // Only a first one may leave early: with its add, or to its owner's own handlers.
  if (item.deliveries == 1 && (image.find(item.id) == nullptr || (to == ids_[owner] && !exact_))) {
    tracked.early = item.token;
  } else {
    broken(Check::kBeforeCommit, named(tag) + " leaves its owner before its dispatch is on record");
  }
}

void Ledger::ack_sent(MachineNumber owner, const wire::JobDoneAck& ack) {
  for (const auto number : ack.accepted) {
    const wire::Token token{ack.life, number};
    const auto dispatch = dispatches_.find(token);
    if (dispatch == dispatches_.end()) {
      broken(Check::kOneOutcome, "a completion of an unknown " + named(token) + " is accepted");
      continue;
    }
    Tracked& tracked = job(dispatch->second.tag);
    const auto level = tracked.plan.level;
    if (level != Level::kMemory) {
      const auto& shadow = *shadows_[owner];
      const auto& image = level == Level::kDisk ? shadow.synced() : shadow.written();
      if (!image.answered.contains(token)) {
        broken(Check::kBeforeCommit,
               named(tracked.plan.tag) + " is accepted before its end is on record");
      }
    }
    if (tracked.in_hand == token) tracked.in_hand.reset();
    tracked.ran_as = ++moments_;
    const auto end = ends_.find(token);
    if (end == ends_.end()) {
      broken(Check::kOneOutcome, named(tracked.plan.tag) + " is accepted and never ended");
    } else if (end->second != JobEnd::Kind::kFail && end->second != JobEnd::Kind::kHandBack && !tracked.plan.repeats) {
      tracked.ends.insert(token);
      if (tracked.ends.size() > 1 && !excuses(Exemption::kWeakLevel, tracked.may_be_undone) && !excuses_copies(tracked)) {
        broken(Check::kOneOutcome, named(tracked.plan.tag) + " of level " +
                                       std::string(to_string(level)) +
                                       " has two accepted ends, the second is " + named(token));
      }
    }
  }
}

// --- What consumers do.

void Ledger::run_started(const job::HeldJob& held) {
  ++total_runs_;
  const Tag tag = tag_of(held.params);
  if (tag == 0 || tag > jobs_.size()) {
    return broken(Check::kWhole, "a run without the parameters it was added with");
  }
  Tracked& tracked = job(tag);
  ++tracked.runs;
  tracked.ran_as = ++moments_;
  evaluated({Check::kWhole});
  if (held.payload != payload_of(tracked.plan) || held.topic != tracked.plan.topic) {
    broken(Check::kWhole, named(tag) + " arrived with another payload or topic");
  }
}

void Ledger::holds(MachineNumber machine, std::uint64_t occupancy, std::uint64_t before,
                   unsigned high) {
  if (occupancy > 0) evaluated({Check::kHighWater});
  // A mark that was lowered leaves what is there; it must not grow.
  if (occupancy <= high || occupancy <= before) return;
  broken(Check::kHighWater, "machine " + std::to_string(machine) + " holds " +
                                std::to_string(occupancy) + " above its mark of " +
                                std::to_string(high));
}

// --- What happens to machines.

void Ledger::row_put(MachineNumber machine, const Shadow::Row* before, const Shadow::Row& now) {
  if (before == nullptr || !is_terminal(before->state) || before->body == now.body) return;
  if (now.moved && !before->moved && now.state == before->state) return;
  const bool is_marked =
      now.done_by_other > before->done_by_other && now.state != JobState::kSucceeded;
  const bool has_new_note =
      now.retried > before->retried || now.stopped > before->stopped || is_marked;
  if (has_new_note && now.state == before->state) return;
  broken(Check::kOneOutcome, "machine " + std::to_string(machine) + ": " + now.id.hex() + " was " +
                                 std::string(to_string(before->state)) +
                                 " and is written again as " + std::string(to_string(now.state)));
}

void Ledger::process_ended(MachineNumber machine, bool power) {
  out_of_touch(machine);
  std::erase_if(runs_, [&](const auto& run) { return run.second.machine == machine; });
  for (auto& tracked : jobs_) {
    if (tracked.call == AddState::kAsked && tracked.adder == machine) tracked.call = AddState::kUnknown;
    // Of a job that was never told of, the owner may be anybody.
    if (tracked.owner && *tracked.owner != machine) continue;
    tracked.disturbed |= tracked.early && !shadows_[machine]->synced().dispatched.contains(*tracked.early);
    if (tracked.call == AddState::kNone) continue;
    if (tracked.plan.level == Level::kMemory) tracked.may_be_lost = tracked.may_be_undone = true;
  }
  if (power) note_unsynced_jobs(machine);
}

void Ledger::note_unsynced_jobs(MachineNumber machine) {
  const Shadow::Image &written = shadows_[machine]->written(), &synced = shadows_[machine]->synced();
  for (const auto& [number, row] : written.jobs) {
    const auto tag = written.tags.find(number);
    if (tag == written.tags.end() || tag->second == 0 || tag->second > jobs_.size()) continue;
    Tracked& tracked = job(tag->second);
    if (tracked.plan.level != Level::kOs) continue;
    const auto safe = synced.jobs.find(number);
    tracked.may_be_lost |= safe == synced.jobs.end();
    tracked.may_be_undone |= safe == synced.jobs.end() || safe->second.body != row.body;
  }
}

void Ledger::out_of_touch(MachineNumber machine) {
  for (auto& tracked : jobs_) {
    if (tracked.in_hand && dispatches_.at(*tracked.in_hand).to == ids_[machine]) {
      tracked.disturbed = true;
    }
  }
}

void Ledger::missing(const Tracked& tracked, const std::string& when) {
  broken(Check::kNothingLost, named(tracked.plan.tag) + " of level " +
                                  std::string(to_string(tracked.plan.level)) +
                                  " was acknowledged and is gone " + when);
}

void Ledger::reopened(MachineNumber machine) {
  if (travel_) return;  // final_places() tells
  const auto& image = shadows_[machine]->written();
  for (const auto& tracked : jobs_) {
    if (tracked.owner != machine || tracked.may_be_lost || !tracked.id) continue;
    if (tracked.call != AddState::kAdded || tracked.added_level == Level::kMemory) continue;
    const auto* row = image.find(*tracked.id);
    evaluated({Check::kNothingLost});
    if (row == nullptr) {
      missing(tracked, "after a restart");
    } else if (!tracked.ends.empty() && !is_terminal(row->state) &&
               !excuses(Exemption::kWeakLevel, tracked.may_be_undone)) {
      broken(Check::kOneOutcome, named(tracked.plan.tag) + " had ended, and a restart undid it");
    }
  }
}

// --- At the end.

void Ledger::final_info(Tag tag, const Result<JobInfo>& info) {
  const Tracked& tracked = job(tag);
  evaluated({Check::kNothingLost, Check::kAllDone});
  if (!info) {
    if (!excuses(Exemption::kWeakLevel, tracked.may_be_lost)) missing(tracked, "in the end: " + info.error().message);
    return;
  }
  if (!is_terminal(info->state)) {
    return broken(Check::kAllDone,
                  named(tag) + " is " + std::string(to_string(info->state)) + " in the end");
  }
  check_fate(tracked, *info);
  check_result(tracked, *info);
  const bool ok = info->state == JobState::kSucceeded;
  const bool may_succeed = tracked.plan.end == JobEnd::Kind::kOk;
  if (ok && !may_succeed) broken(Check::kOneOutcome, named(tag) + " succeeded and never did");
  if (tracked.runs == 0 && ok) broken(Check::kOneOutcome, named(tag) + " succeeded without a run");
  if (!exact_ || info->error == kCannotRun) return;
  evaluated({Check::kNeedlessRuns});
  // A failed attempt and a cancelled one are counted, the one that succeeds is not.
  const auto expected = info->attempt + (ok ? 1u : 0u) + tracked.plan.hand_backs();
  if (tracked.runs != expected && !excuses(Exemption::kLostContact, tracked.disturbed) &&
      !excuses(Exemption::kWeakLevel, tracked.may_be_undone)) {
    broken(Check::kNeedlessRuns, named(tag) + " ran " + std::to_string(tracked.runs) +
                                     " times for " + std::to_string(expected) + " attempts");
  }
}

void Ledger::check_result(const Tracked& tracked, const JobInfo& info) {
  if (info.state != JobState::kSucceeded || tracked.plan.result_bytes == 0) return;
  evaluated({Check::kResultsWhole});
  if (!info.result || info.result->as_bytes().value_or("") != result_of(tracked.plan))
    broken(Check::kResultsWhole, named(tracked.plan.tag) + " is returned with another result");
}

void Ledger::final_rows() {
  if (travel_) final_places();
  for (std::size_t i = 0; i < shadows_.size(); ++i) {
    std::set<JobId> seen;
    for (const auto& [number, row] : shadows_[i]->written().jobs) {
      if (!row.moved && !seen.insert(row.id).second && !excuses_copies(row.id)) {
        broken(Check::kOneOutcome,
               row.id.hex() + " is stored twice on machine " + std::to_string(i));
      }
      if (is_terminal(row.state)) continue;
      broken(Check::kAllDone, "machine " + std::to_string(i) + ": job number " +
                                  std::to_string(number) + " is " +
                                  std::string(to_string(row.state)) + " in the end");
    }
    for (const auto& [number, token] : shadows_[i]->written().active) {
      broken(Check::kAllDone, "machine " + std::to_string(i) + ": job number " +
                                  std::to_string(number) + " is still on record as active");
    }
  }
}

}  // namespace headrace::sim
