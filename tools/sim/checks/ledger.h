// Ledger: the checkers. It is told what goes in and out of each machine and what stands on its
// disk, asks no Peer what it believes, and says which promises were broken.
//
// Owned by a World; one thread. Each check can fail: tests plant a fault for each.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/job/consumer/job_intake.h"
#include "tools/sim/checks/exemptions.h"
#include "tools/sim/network.h"
#include "tools/sim/workloads/plan.h"
#include "tools/sim/checks/shadow.h"

namespace headrace::sim {

// The most workers that a job may lose in a run.
inline constexpr unsigned kMostDeliveries = 20;

enum class Check : unsigned {
  kNothingLost,   // an acknowledged job is on disk as deep as was said, until it has ended
  kOneOutcome,    // an outcome never changes, and no second one is accepted
  kHighWater,     // no consumer holds more than its mark, none runs more than its slots
  kBeforeCommit,  // nothing leaves before what it depends on is on disk
  kAllDone,       // every job ends once faults have
  kNeedlessRuns,  // a job whose runners all lived ran once for each attempt
  kDeliveries,    // no job is handed out without end
  kAnswers,       // each call is answered once, with what is so
  kWhole,         // a job arrives as it was added
  kViews,         // live members agree on who lives
  kRest,          // with nothing to do nothing is said of jobs
  kProtocol,      // no frame was unreadable, no loop went round for nothing
  kRecordsAgree,  // all stores hold the same shared records
  kChangesKept,   // of shared records the highest acknowledged change stands
  kEventsOrder,   // a registration gets an event once, and in the order of its publisher
  kEventsWanted,  // ... and none that it does not want; of a group only one does
  kEventsReach,   // once faults are over, an event reaches exactly those whom the rules name
  kRequests,      // a request ends once, with the answers of those who were called for it
  kOrder,         // jobs of a key run one by one, in order
  kProbation,     // a suspect runs alone, and only who crashes is charged
  kRowsKept,      // a durable event reaches each destination, or is DEAD, dropped or lost, with a reason
  kRowsOnce,      // ... once, whole, and in the order of its publisher
  kRowsHandled,   // ... and its callback; again only after a crash or a failure
  kAllOrNone,     // of a transaction, or of a job's success and its outputs
  kMarks,         // only after a restore do marks go back and streams diverge; a copy is held
  kAttempts,      // a row is charged for what failed or was refused, and for nothing else
  kDrains,        // all lines become empty once faults are over
  kLimits,        // a cluster's queue dispatches at one owner, within its concurrency and unique keys
  kFiresOnce,     // a time has a second job only at a node that could not know of the first
  kFiresInTime,   // ... none too soon, and none later than its catch-up rule allows
  kFiresAll,      // ... and one wherever that wants one; all are counted
  kInvariants,    // the invariants() of each node hold after each of its turns
  kBrokenWorkers,  // a broken worker ruins no job and tries none twice, and no other worker is paused
  kOnePrimary,     // the node of a replica set runs at one host at a time
  kSetServes,      // that node runs while the set has a quorum, and the set becomes whole again
  kHasWorker,      // no job of the set stays ACTIVE without a worker
  kReplicasEqual,  // all replicas have the same rows at rest
  kStalls,         // work that stands still is reported as a stall, unless somebody has asked for the wait
  kClientKept,     // these three: see client_ledger.h
  kClientOnce,
  kClientOrder,
  kParentsWait,  // For these three, see workflow_ledger.h.
  kPartsSeen,
  kWorkflowsFinish,
  kNotStuck,        // No parent is reported as stuck, because no simulated owner loses its disk.
  kOutcomesErased,  // See outcome_ledger.h.
  kLeafViews,       // See leaf_views.h.
  kFarmResumes,     // Every leaf of a farm runs a job within 15 s after the primary has failed.
  kEachWorkerWorks,  // After the faults, each running consumer gets a job of each store.
  kLeasesEnd,        // After a long absence, a run under an order stops even without a network.
  kNoCopies,         // A result crosses a slow link once.
  kStopsHold,        // See workflow_ledger.h.
  kFiltersReach,     // For these two, see filter_stops.h.
  kParentsSpared,
  kUniqueKeys,    // An adder's unique key stays in force while the key's job changes its owner.
  kWarnsInTime,   // No node gives up an order or a unique key before its time limit.
  kResultsWhole,  // A result is returned byte for byte, by whichever owner.
  kRetainedConverge,  // For these two, see outages.h.
  kMissesCounted,
};
inline constexpr std::size_t kChecks = static_cast<std::size_t>(Check::kMissesCounted) + 1;
using Evaluations = std::array<std::uint64_t, kChecks>;  // How often each check has judged something.
const char* name_of(Check check);

class Ledger final {
 public:
  enum class AddState : std::uint8_t { kNone, kAsked, kAdded, kRefused, kUnknown };
  struct Tracked {
    JobPlan plan;
    AddState call = AddState::kNone;
    MachineNumber adder = 0;
    std::optional<Incarnation> asked_in;  // of the adder, when it was first asked for
    std::optional<JobId> id;
    std::optional<MachineNumber> owner;
    Level added_level = Level::kMemory;
    bool may_be_lost = false;  // by the level that was asked for
    bool may_be_undone = false;  // Likewise the job, or a change of its state.
    std::set<MachineNumber> sent_to{};  // The nodes to which a caller without a store has sent this add.
    bool has_excused_copy = false;
    bool met_full_disk = false;         // The disk of its owner was full during the client's add.
    bool disturbed = false;    // was in the hands of somebody who ended or was out of touch
    unsigned runs = 0;
    unsigned lone_crashes = 0;
    bool stopped = false;  // as its owner has answered
    std::optional<wire::Token> early;  // left before it was on record
    std::set<wire::Token> ends;  // accepted completions that end it
    std::optional<wire::Token> in_hand;
    std::uint64_t asked_as = 0, added_as = UINT64_MAX;  // first, among all such moments
    std::uint64_t ran_as = 0;  // When its last run began, or when the run's end was accepted.
    bool handed_over = false;
    std::set<std::pair<MachineNumber, job::ConsumerNumber>> refused_by{};
  };

  static constexpr std::string_view kCannotRun = "its program is missing";

  // `exact`: kNeedlessRuns is a promise of this scenario.
  explicit Ledger(bool exact) : exact_(exact) {}
  std::function<void(const std::string& what)> on_broken;

  void add_machine(const Shadow* shadow, NodeId id);
  // The machine's node has retired, and a new node takes the number. The old disk stays on record.
  void replace_machine(MachineNumber machine, NodeId id);
  MachineNumber machine_of(const NodeId& id) const;
  const std::vector<const Shadow*>& shadows() const { return shadows_; }  // By machine.
  bool has_retired(MachineNumber machine) const { return retired.contains(ids_.at(machine)); }
  std::optional<MachineNumber> worker_of(const wire::Token& token) const;  // once the job was sent
  Tracked& track(JobPlan plan);
  Tracked& job(Tag tag) { return jobs_.at(tag - 1); }
  std::vector<Tracked>& jobs() { return jobs_; }
  std::uint64_t moment() const { return moments_; }

  // Calls of a program.
  void asked(Tag tag, MachineNumber machine);
  // `from_elsewhere`: the owner is another machine, so its answer was on its way for a while.
  void added(Tag tag, const JobId& id, Level level, bool from_elsewhere = false);
  void refused(Tag tag);
  void duplicate(Tag tag);  // Another job holds the unique key.
  void unknown(Tag tag);

  // What an owner says, as it is handed to the network.
  void item_sent(MachineNumber owner, const NodeId& to, const wire::JobItem& item);
  void ack_sent(MachineNumber owner, const wire::JobDoneAck& ack);
  // What a consumer does.
  void run_started(const job::HeldJob& job);
  void run_ended(const wire::Token& token, JobEnd::Kind kind);
  void run_refused(MachineNumber machine, job::ConsumerNumber consumer, const job::HeldJob& held);
  void worker_paused(const std::string& note);
  void worker_resumed();
  void check_company(MachineNumber machine, const job::HeldJob& held);  // of one that starts
  void run_was_late(const wire::Token& token) { ends_[token] = JobEnd::Kind::kFail; }  // whatever it returns
  void outputs_refused(const wire::Token& token) { ends_[token] = JobEnd::Kind::kFail; }  // likewise
  void run_disowned(const wire::Token& token);
  void holds(MachineNumber machine, std::uint64_t occupancy, std::uint64_t before, unsigned high);
  // What happens to machines.
  void row_put(MachineNumber machine, const Shadow::Row* before, const Shadow::Row& now);
  void process_ended(MachineNumber machine, bool power);
  void reopened(MachineNumber machine);
  void out_of_touch(MachineNumber machine);
  void stands_still(MachineNumber machine);
  void long_absence_begins(MachineNumber machine);
  void expect_leases_ended(MachineNumber machine);

  // Jobs change their owner: ledger_travel.cc.
  struct Travel {
    std::uint64_t concurrency = 0;
  };
  void expect_travel(const Travel& travel) { travel_ = travel; }
  // A forced move is open until all owners know of it.
  void force_begins() { ++open_forces_; }
  void force_ends();
  void set_room(MachineNumber at, bool room) { full_until_[at] = room ? ++moments_ : UINT64_MAX; }
  bool was_full_since_add(MachineNumber at, Tag tag) { return job(tag).asked_as < full_until_[at]; }
  void order_abandoned(MachineNumber machine, const std::string& warning);
  void successor_given_up(MachineNumber machine) { successor_given_up_as_[machine] = ++moments_; }
  // Some machine is down, paused or cut off during this time.
  void absence(MonoTime from, MonoTime until);
  void check_warning(MonoTime now, const std::string& warning, Millis limit);
  bool times_warnings = false;  // Whether kWarnsInTime is a promise of this scenario.
  // Call this function before each attempt to dissolve the set, whose node is machine 0.
  void dissolution_begins();
  // Whether the add has created several jobs, and an exemption covers that.
  bool excuses_copies(const Tracked& tracked);
  std::set<NodeId> retired;
  void rows_stored(const WriteBatch& batch);
  void add_sent(MachineNumber to, wire::Reader& add);  // `add` stands behind the number of the call.
  void rows_sent(wire::Reader& in);
  const std::map<std::string, std::uint64_t>& travelled() const { return travelled_; }

  // At the end, with what the owner says of the job.
  void final_info(Tag tag, const Result<JobInfo>& info);
  void final_rows();
  void check_result(const Tracked& tracked, const JobInfo& info);

  void broken(Check check, const std::string& what);
  // Call this where the checks have something to judge, whatever the verdict.
  void evaluated(std::initializer_list<Check> checks) {
    for (const Check check : checks) ++evaluations_.at(static_cast<std::size_t>(check));
  }
  const Evaluations& evaluations() const { return evaluations_; }
  // Call this only when a check would fail. Returns `applies`, and counts the use.
  bool excuses(Exemption exemption, bool applies);
  const std::map<std::string, std::uint64_t>& exemptions() const { return exemptions_; }
  MonoTime disturbed_until = MonoTime::min();  // The latest end of the partitions and pauses so far.
  bool holds_all() const;
  const std::vector<std::string>& broken(Check check) const {
    return broken_[static_cast<std::size_t>(check)];
  }
  // By topic, the runs that have succeeded.
  const std::map<std::string, std::uint64_t>& useful_runs() const { return useful_runs_; }
  struct Activity {
    Tag tag = 0;
    MachineNumber worker = 0;
  };
  // The handlers that have not been paused, told to stop or reported as late.
  std::vector<Activity> handlers_at_work() const;
  // Each dispatch, start and success so far.
  const std::vector<Activity>& activities() const { return activities_; }
  std::uint64_t total_runs() const { return total_runs_; }
  std::uint64_t dispatches() const { return dispatches_.size(); }

 private:
  struct Dispatch {
    Tag tag = 0;
    NodeId to;
    std::uint64_t place = 0;  // The token number of the first job in its place under a concurrency.
  };
  using KeyAt = std::pair<NodeId, std::string>;  // of an owner
  struct Run {
    Tag tag = 0;
    MachineNumber machine = 0;
    KeyAt key;
    bool alone = false, stood_still = false, disowned = false;
  };
  struct Latest {
    std::uint64_t number = 0;
    std::optional<Incarnation> at_owner_in;
  };
  bool is_shared(const Tracked& tracked) const;
  bool meets_force(const Tracked& tracked) const;
  bool excuses_copies(const JobId& id);
  bool excuses_overtaking(const Tracked& earlier, const Tracked& later);
  void check_limits(MachineNumber owner, const Tracked& tracked);
  void check_handlers(const Tracked& tracked);
  void check_shared(const Tracked& tracked);
  void check_order_of_adder(const Tracked& tracked);
  void check_unique_key(const Tracked& tracked);
  std::string with_places(const Tracked& tracked) const;  // Names the job in a message.
  bool is_unfinished_at(MachineNumber machine, const Tracked& tracked) const;
  void note_unsynced_jobs(MachineNumber machine);
  void final_places();
  void check_fate(const Tracked& tracked, const JobInfo& info);
  const Shadow::Row* row_of(const JobId& id, bool synced, MachineNumber* owner) const;
  void missing(const Tracked& job, const std::string& when);

  bool exact_;
  std::optional<Travel> travel_;
  bool dissolution_has_begun_ = false;
  std::map<std::string, std::uint64_t> travelled_;
  std::map<std::string, std::uint64_t> exemptions_, useful_runs_;
  std::uint64_t moments_ = 0;
  unsigned open_forces_ = 0;
  std::uint64_t forces_ended_as_ = 0;
  std::map<MachineNumber, std::uint64_t> successor_given_up_as_, full_until_;
  std::set<Tag> may_be_overtaken_;
  MonoTime absent_since_ = kNever, absent_until_ = MonoTime::min();
  std::deque<Shadow> retired_shadows_;
  std::vector<Activity> activities_;
  Evaluations evaluations_{};
  std::vector<Tracked> jobs_;  // by tag
  std::vector<const Shadow*> shadows_;
  std::vector<NodeId> ids_;
  std::map<wire::Token, Dispatch> dispatches_;
  std::map<wire::Token, JobEnd::Kind> ends_;  // what handlers said
  std::map<wire::Token, Run> runs_;
  std::map<KeyAt, Latest> latest_;  // that began
  std::array<std::vector<std::string>, kChecks> broken_;
  std::uint64_t total_runs_ = 0;
};

}  // namespace headrace::sim
