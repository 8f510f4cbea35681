// Machine: one machine of the simulated world: a disk that stays, and a process that runs a Peer on
// it, with its commit thread, its read thread and its handlers, and ends and starts again.
//
// Everything a node's loop does with a Peer is done here in virtual time: frames are gathered for
// each node and lane, commits are joined, reads wait for theirs. Owned by a World; one thread.
#pragma once

#include <algorithm>
#include <array>
#include <concepts>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/peer/peer.h"
#include "core/settings/settings_table.h"
#include "core/store/memory_store.h"
#include "tools/sim/checks/event_ledger.h"
#include "tools/sim/events.h"
#include "tools/sim/machine/hosting.h"
#include "tools/sim/checks/ledger.h"
#include "tools/sim/network.h"
#include "tools/sim/machine/program.h"
#include "tools/sim/checks/shadow.h"
#include "tools/sim/trace.h"

namespace headrace::sim {

// Mistakes of the world itself, so that tests can see each checker fail.
enum class Plant : std::uint8_t {
  kNone,
  kCommitsTooSoon,    // the disk says "synced" before it is
  kLosesWrites,       // the disk forgets a write that it has reported
  kRewritesOutcomes,  // a row of a job that has ended is written over
  kRunsTwice,         // a job is given to two handlers
  kSwallowsEnds,      // completions never arrive
  kSpoilsPayloads,    // a payload is changed on its way to the handler
  kAnswersTwice,      // a call is answered twice
  kDeafMachine,       // one machine hears nobody, for good
  kHalvesMarks,       // a consumer's mark is half of what it believes
  kCountsDeliveries,  // items claim more deliveries than a job may have
  kTalksAtRest,       // a message goes out though nothing is under way
  kGarblesFrames,     // frames arrive damaged
  kHidesRecords,      // nothing is said of shared records
  kForgetsChanges,    // a change of a shared record is acknowledged and not made
  kRepeatsEvents,     // callbacks get some events twice
  kForgetsSelectors,  // registrations are made without theirs
  kLosesEvents,       // callbacks miss some events
  kMixesAnswers,      // requests get answers of others
  kForgetsOverflow,   // all registrations lose the newest events
  kWaitsForTheSlow,   // publishers let slow registrations set their pace
  kLosesUncounted,    // slow registrations miss events that nobody counts
  kNeverCompares,     // No client hears how its subscriptions stand at its node.
  kIgnoresRepeats,    // Clients drop the retained events that are sent again after the faults.
  kHidesMisses,       // No subscription counts what it has missed.
  kForgetsKeys,       // jobs are added without theirs
  kIgnoresPlaces,     // jobs that share a place under a concurrency run side by side
  kBlamesOthers,      // a job on probation ends its process, whichever it is
  kHidesBreakage,     // a worker that cannot run a job does not let others try
  kSwapsRows,         // durable events are published in another order
  kSplitsBundles,     // a transaction lacks one of its events
  kHidesSkips,        // acks of streams do not tell what was skipped
  kForgetsMarks,      // ... or tell a mark of zero
  kSkipsCallbacks,    // rows are reported as handled that were not
  kRepeatsCallbacks,  // ... or not reported, and were
  kInventsFailures,   // ... or reported as failed, and have not
  kHangsCallbacks,    // ... or never heard of again
  kTrustsAnyStore,    // every store claims that its shared records are up to date
  kForgetsScope,      // a queue of the cluster is one of each owner
  kHidesFirings,      // nobody is told what schedules have fired
  kForgetsCatchUp,    // all schedules catch one time up
  kAlwaysCatchesUp,   // ... or all
  kAlwaysFailsOver,   // all are stood in for
  kMiscountsLaneSets,  // a count that the owner of jobs keeps for a queue is wrong
  kSkipsQuorum,       // the commits of a replica set are reported before they are committed
  kIgnoresLease,      // the set's node goes on without a lease
  kWaitsForCalm,      // the set's node does not open again until faults are over
  kMissesTimers,      // ... or misses its timers until then
  kSpoilsReplica,     // one replica has a row that the others lack
  kLeavesSetEarly,    // a host uses its own store as soon as a dissolution begins
  kHidesStalls,       // no node reports a stall
  kPresumesStored,    // a client reports an add with an unknown outcome as stored
  kTrustsAnyOwner,    // a client that moves takes its next node's owner for the previous one
  kUnchainsAdds,      // a client's adds do not name the adds that they follow
  kIgnoresFailedParts,    // Every parent runs, whatever has become of its parts.
  kSwapsParts,            // The parts of a parent are added in the opposite order.
  kForgetsErrorHandlers,  // Workflows are added without their error handlers.
  kMisdirectsOutcomes,    // Outcomes reach another owner under a wrong wait key.
  kKeepsOutcomes,         // The disk does not erase outcomes.
  kMisdirectsStops,       // Facts reach another owner under a wrong root.
  kBlocksLeafData,        // No leaf can open a data connection.
  kEchoesLeaves,          // A leaf stops without a farewell, and its last frames arrive again and again.
  kDialsSlowly,           // Once jobs run, a leaf needs 15 s to open a connection.
  kKeepsOldSessions,      // An owner that has forgotten a window announces no more jobs to that window.
  kIgnoresSuspends,       // A node is not told that its machine was suspended.
  kProbesOvertake,        // The probes of Receipts take the control lane.
  kHidesSecondMoves,      // No search reports the jobs that have arrived and left again.
  kHidesParents,          // No search shows which jobs have parts.
  kSpoilsResults,         // The last byte of each result is wrong.
  kOwesNothing,           // A new set hears that its hosts have no earlier work.
  kSwallowsInquiries,     // No owner gets another owner's questions about IDs and unique keys.
  kForgetsHandedKeys,     // No owner knows of a unique key when another owner asks.
};

// Ways in which work stands still although all processes run: see stall_faults.h.
enum class Standstill : std::uint8_t {
  kNone,
  kHungDisk,      // of the first machine
  kDeafHandlers,  // they go on past their time limit
  kHandBacks,     // handlers return every job, except those of one topic
  kNoWorkers,     // The queue excludes all nodes.
  kWriteOff,      // of the second machine
  kLongJobs,
  kSuspension,
};

// The standstill that is set on one machine.
struct StandstillState {
  Standstill kind = Standstill::kNone;
  MonoTime since = kNever;  // When it first held up work.

  // Returns whether `cause` is set, and records the first time that it is.
  bool holds_up(Standstill cause, MonoTime now) {
    if (kind == cause) since = std::min(since, now);
    return kind == cause;
  }
};

struct Disk {
  Nanos write{Micros{20}};
  Nanos sync{Micros{400}};
  double stall = 0;  // chance of a commit to take up to `stalled`
  Nanos stalled{Millis{800}};
  double failure = 0;  // chance of a commit to fail
};

struct ConsumerPlan {
  std::string topics;
  unsigned parallel = 1;
  std::optional<Marks> marks;
};

struct MachinePlan {
  MachineNumber number = 0;
  bool has_store = false;
  std::vector<ConsumerPlan> consumers;
  std::vector<std::string> seeds;
  std::string owner;
  Micros clock_offset{0};
  job::OwnerOptions jobs{};
  unsigned parallel = 0;
  std::function<void()> crash{};  // its process, by a job
  bool pausable = false;          // its consumers
  bool broken = false;            // it can run no job
  bool is_set = false;            // it is the node of the replica set
  Bytes leaf_key{};               // Empty unless the machine runs a leaf.

  bool is_leaf() const { return !leaf_key.empty(); }
};

inline constexpr const char* kSetName = "main";
inline constexpr const char* kSharedQueue = "shared";  // The cluster queue of the scenarios with moves.

std::string control_endpoint(MachineNumber machine);
std::string data_endpoint(MachineNumber machine);
MachineNumber machine_at(const std::string& endpoint);

class LeafConnections;

// What a Machine is given of the world around it.
struct Surroundings {
  EventQueue& events;
  Random& random;
  Network& network;
  LeafConnections& leaf_connections;
  Ledger& ledger;
  EventLedger& event_ledger;
  Trace& trace;
  const Disk& disk;
  const Plant& plant;
  const bool& calm;  // faults are over: what hangs goes on
};

template <typename Type, typename... Listed>
concept OneOf = (std::same_as<Type, Listed> || ...);

class EventProgram;

class Machine final {
 public:
  using Answered = std::function<void(const Result<Answer>& answer)>;

  Machine(Surroundings world, MachinePlan plan);
  ~Machine();

  // --- The process.
  void start();
  void kill();        // what was written stays
  void lose_power();  // what was synced stays
  void pause();
  void suspend();          // A pause that the machine's monotonic clock does not count.
  void resume(bool told);  // whether the loop notices how long it stood still
  void set_clock(Micros by) { plan_.clock_offset += by; }
  void stop_consuming();   // for good: it hands back what has not started
  void leave();            // then it ends, once that is said
  void inherit(const std::vector<Tag>& tags);  // before its first start: in a store of format 1
  void let_hanging_end();  // handlers that would never return
  void set_standstill(Standstill kind);
  MonoTime held_up_since() const { return standstill_.since; }  // when that first took effect here
  bool up() const { return process_ != nullptr; }
  bool paused() const { return paused_; }
  bool consumes() const { return consumes_; }

  void receive(wire::Lane lane, const std::shared_ptr<const Bytes>& frame);
  void receive_from_client(const Bytes& route, wire::Lane lane, const std::shared_ptr<const Bytes>& frame);  // or a leaf
  void connection_closed(const Bytes& route, Nanos seen_after);  // The control connection of a leaf.
  void refused(const NodeId& node);

  // --- A program's calls; `answered` is not called if the process ends first.
  void add(const std::vector<Tag>& tags, Nanos patience, bool look_up, Answered answered);
  void request(call::Any question, Answered answered, Nanos patience = std::chrono::seconds{30});

  // An empty value: removes it.
  void change(const std::string& name, const Bytes& value, Nanos patience, Answered answered);

  // --- What its program does with events, while the process is up.
  EventProgram& event_program() const;

  // --- Durable events: machine_durable.cc
  void set_program(Program& program) { program_ = &program; }  // before its first start
  void attend(const std::string& name, bool there);
  void rows_handled(Nanos took, const std::string& name, std::uint64_t count, const std::optional<std::string>& error);
  void set_room(bool room);
  std::unique_ptr<Snapshot> snapshot() const;        // null without a store, or after a failed write
  void restore(const WriteBatch& rows, bool moved);  // ends the process; its store has these alone

  // --- As the host of a replica set: machine_hosted.cc
  void set_tenant(HostedReplica& tenant) { tenant_ = &tenant; }  // before its first start
  void send(std::vector<Send> sends);
  void set_hosted(const std::optional<HostedSet>& set);
  bool has_room() const { return store_->room(); }

  // --- As the node of that set. start() does nothing, and kill() and lose_power() strike its host.
  struct Site {
    const Machine* host = nullptr;
    SetNodeHost* lodging = nullptr;
    MachineNumber address = 0;
    std::shared_ptr<MemoryStore> store;  // of the host's replica
  };
  void open_at(const Site& site, Incarnation incarnation);
  void close() { end_process(false); }
  void become_next_set();  // The set has retired, and a new set takes its machine number.
  void committed(CommitNumber number);
  const Machine* host() const { return host_; }  // where it runs or last ran
  Bytes place() const { return std::to_string(place_); }  // of its store
  MachineNumber address() const { return address_; }

  const MachinePlan& plan() const { return plan_; }
  NodeId id() const { return id_; }
  Incarnation incarnation() const { return incarnation_; }
  const Shadow& shadow() const { return shadow_; }
  const Peer* peer() const;
  Now now() const;  // by this machine's clocks
  bool is_writing() const;  // Whether a commit waits for the disk.
  bool idle() const;     // no run, no commit, no call, nothing of jobs in the Peer
  MonoTime last_job_mail() const { return last_job_mail_; }
  std::uint64_t last_job_kind() const { return last_job_kind_; }
  std::uint64_t turns() const { return turns_; }

 private:
  struct Process;
  using Input = std::function<void(Peer& peer, const Now& now)>;

  // machine.cc
  void begin_process();
  void end_process(bool power);
  void crash(bool power);
  Incarnation next_incarnation();
  void input(Input input);
  void input_soon(Nanos delay, Input input);  // unless the process ends before
  void wake();
  void turn();
  void watch_for_spin(bool had_input);
  void set_timer();
  bool misses_timers() const;
  void check_marks();
  void check_invariants();

  // machine_actions.cc
  void carry_out(TurnOutput output);
  void act(Send& action);
  void act(SendEndpoint& action);
  void act(SendClient& action);
  void act(Reach& action);
  void act(Unreach& action);
  template <OneOf<StartJob, StopJob> ForHandlers>
  void act(ForHandlers& action);
  void act(WithdrawJobs& action);
  void act(HandleRows& action) { program_->handle(plan_.number, action); }
  void act(DurableEnded& action) { program_->removed(plan_.number, action.name); }
  template <typename Large>
  void act(Boxed<Large>& action) { act(*action); }
  void act(AnswerCall& action);
  void act(IncarnationNeeded& action);
  void act(Note& action);
  // The simulator ignores these actions. A new action does not compile until it is listed here or
  // has an overload.
  template <OneOf<JobNoted, WaitRefused, SystemEvent, ClientPublish,
                  ServeCall, MembersChanged, ReadyNow, RevocationsChanged, NodeRefused, PingEnded> Ignored>
  void act(Ignored&) {}
  void watch(const NodeId& to, BytesView message);
  void flush_links();

  // machine_events.cc
  template <OneOf<ClientSubscribe, ClientChange, ClientUnsubscribe> OfClient>
  void act(OfClient& action);
  void tell(const std::string& what);  // for the trace
  void flush_events();

  // machine_disk.cc
  void begin_anew(const Error& why);

  std::string named() const;

  Surroundings world_;
  MachinePlan plan_;
  NodeId id_;
  MachineNumber address_ = plan_.number;
  std::shared_ptr<MemoryStore> store_;
  HostedReplica* tenant_ = nullptr;
  SetNodeHost* lodging_ = nullptr;
  const Machine* host_ = nullptr;
  Shadow shadow_;
  Incarnation incarnation_ = 0;
  bool consumes_ = true;
  bool reopened_ = false;
  Program* program_ = nullptr;
  unsigned place_ = 0;  // of its store
  bool moved_ = false;
  std::uint64_t last_call_ = 0;

  std::uint64_t life_ = 0;  // counts processes
  std::unique_ptr<Process> process_;
  std::shared_ptr<EventProgram> kept_event_program_;  // from one life of the Peer to the next
  bool paused_ = false;
  bool leaving_ = false;
  Nanos suspended_{};  // In total.
  StandstillState standstill_;
  MonoTime last_job_mail_{};
  std::uint64_t last_job_kind_ = 0;
  std::uint64_t turns_ = 0;
};

// These functions read the machine's disk.
SettingsTable stored_records(const Machine& machine);
bool has_retired(const Machine& machine);  // A retired machine does not start again.

}  // namespace headrace::sim
