// Scheduler: one store's copy of the cluster's schedules. It fires the schedules for which this
// node is responsible. docs/guides/schedules.md describes the behavior for users.
//
// A schedule is a shared record, and its *home* node fires it. With `failover`, the node with the
// lowest ID fires while the home is offline, and is called the *stand-in*. A job and its last-fired
// time (Mark) are written in one batch. Before a node takes a schedule over, and after a stall, it
// asks all other nodes for their marks in a round (Exchange). A new schedule first fires when the
// other nodes have the same record, because one of them may have created the schedule too.
// Times that an offline store may have fired are left as a gap until that store is heard (gaps.h).
//
// Owned by the StoreEngine. One thread. Only the first use of a time zone blocks. The cost of a
// turn depends only on the schedules that are due.
#pragma once

#include <deque>

#include "core/base/metric_list.h"
#include "core/call/schedule_calls.h"
#include "core/schedule/declared.h"
#include "core/schedule/exchange.h"
#include "core/schedule/firing.h"
#include "core/schedule/record.h"
#include "core/schedule/times.h"
#include "core/settings/shared_settings.h"

namespace headrace::schedule {

// The services that the Scheduler needs from the rest of the node.
struct Port {
  // Called just before the job or event is stored. Returns rows for the same batch, or a refusal.
  using Beside = std::function<Result<WriteBatch>(Turn& turn)>;
  struct Run : ScheduleRun {
    bool found = false;  // The job existed already, for example after a hand-over.
  };
  // Called once, now or in a later turn.
  using Done = std::function<void(Turn& turn, const Result<Run>& run)>;

  // Stores the job or event. With `look_up`, an existing job with the same ID is used instead.
  std::function<void(Turn& turn, FiringOutput made, bool look_up, Beside beside, Done done)> make;
  std::function<void(Turn& turn, const WriteBatch& rows)> write;  // Ordered after Beside's rows.
  std::function<void(const JobId& job)> stop;                     // At whichever owner has the job.
  // Drops the job if this node has added it and it has not started.
  std::function<void(const JobId& job, std::function<void()> done)> drop;
  std::function<NodeId(const NodeId& node)> successor;     // `node` itself unless it retired.
  std::function<std::string(const NodeId& node)> name_of;  // Empty if the name is unknown.
  std::function<bool(const std::string& name)> has_queue;
  std::function<bool(const std::string& topic)> has_consumer;  // At any running node.
  calendar::FindZone find_zone;
  std::function<NodeId()> new_home;  // The home node for a schedule that is created here.
  std::function<bool(const NodeId& node)> is_set;
};

class Scheduler final {
 public:
  struct Conditions {
    bool view = false;  // The node has compared its records with another node, or found none.
    bool open = false;  // The node accepts new work.
  };
  using Answered = std::function<void(Result<ScheduleAnswer> answer, const After& after)>;

  // The references must outlive this.
  Scheduler(NodeId self, SharedSettings& settings, const Declared& declared, Random& random,
            Port port);
  // Call this once, first. kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  void follow_record(Turn& turn, const std::string& record);  // For every changed record.
  void set_there(const NodeId& node, bool there);             // For stores.
  // These nodes run, but have another protocol version. A failover would fire their times twice.
  void set_refused(std::set<NodeId> nodes);
  void receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in) {
    exchange_.receive(turn, from, kind, in);
  }
  void ended(const std::vector<std::string>& tags, const ScheduleOutcome& job);

  // scheduler_calls.cc
  void change(Turn& turn, const call::ChangeSchedule& call, bool room, const Answered& answered);
  bool would_prune(const call::ChangeSchedule& call) const;
  // Whether the call is a move that must wait until this node knows how far the schedule has come,
  // or declares a handler for a new schedule that another program may have created too.
  bool must_wait(const call::ChangeSchedule& call) const;
  // Makes the replica set the home of this node's schedules. Call it in every turn.
  void move_to(Turn& turn, const NodeId& set);
  std::size_t homed_here() const;
  // scheduler_view.cc
  Result<ScheduleAnswer> view(const Now& now, const call::ViewSchedules& call,
                              const NodeId& caller = {}) const;
  void metrics(MetricList& out) const;
  // The schedules that this node should fire and whose next time is not the one that their rule
  // gives, each with the time through which it has fired.
  std::vector<std::pair<std::string, WallTime>> find_late(WallTime now) const;
  // A schedule that this node fires has skipped `times` in a row, because `job` had not finished.
  struct Skips {
    std::uint64_t times = 0;
    JobId job{};  // Zero if only the home of the queue knows the job.
  };
  void for_each_skipping(const std::function<void(const std::string& name, const Skips& skips,
                                                  const ScheduleDefinition& of)>& use) const;

  // Call fire_due() before the job engine ends each turn, and end_turn() afterwards.
  void fire_due(Turn& turn, Conditions conditions);
  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const;
  // Whether waiting jobs must not start yet, because a failover node may have added them too.
  bool holds_jobs() const { return holds_jobs_ || (holding_ && dropping_ > 0); }

  void invariants() const;  // see core/base/invariant.h

 private:
  enum class Role : std::uint8_t { kNone, kHome, kStandIn };
  struct Entry {
    Record record{};
    std::uint64_t version = 0;     // A hash of the record's version.
    std::uint64_t definition = 0;  // definition_hash()
    Result<Times> times = fail(Code::kInvalid, "");
    Mark* mark = nullptr;
    Role role = Role::kNone;
    bool informed = false;     // This node knows what other nodes have fired.
    bool unconfirmed = false;  // It is new, and other nodes may have a record of their own.
    bool firing = false;       // A firing is in progress.
    bool told_orphan = false;
    bool defined_here = false;               // This node has set its times since `back_at_`.
    bool awaited_daemon = false;             // when its role was last assigned
    std::optional<WallTime> wakes{};         // The key in `timers_`.
    WallTime catches_up{};                   // All missed times up to here are caught up.
    WallTime filled_through{};               // The same for the times in gaps.
    std::optional<WallTime> refused_time{};  // The last time whose job or event was refused.
    MonoTime declared_at{};
    Skips skips{};

    const std::string& name() const { return mark->name; }
    WallTime floor() const { return std::max(record.since, mark->through); }
    bool is_open(WallTime time) const { return time > floor() || mark->gaps.contains(time); }
  };

  struct Unconfirmed {
    std::string name;
    std::uint64_t born = 0;
    MonoTime stored{};  // When the record became durable here, and so could be sent.
  };

  // scheduler.cc
  Entry* find(const std::string& name, std::uint64_t born);
  void follow(Turn& turn, const std::string& name, bool made_here = false);
  void await_confirmation(Turn& turn, Entry& entry);
  void confirm(const Now& now);
  void count(const Entry& entry, bool in);
  void forget(const std::string& name);
  NodeId who_fires(const Record& record) const;
  bool fires_alone(const Record& record) const;
  void assign(const Now& now, Entry& entry);
  void doubt();
  void note_absence(WallTime now);
  bool hear(const Mark& told);
  void heard_by(const NodeId& node, std::uint64_t serial);
  bool is_undeclared(const Now& now, const Entry& entry) const;
  bool awaits_its_daemon(const Entry& entry) const;
  bool is_orphan(const Now& now, const Entry& entry) const;
  bool is_renamed(const Entry& entry) const;
  NodeId unheard_store(WallTime since) const;
  bool may_fill_gap(const Entry& entry) const;

  // scheduler_clock.cc
  void follow_clock(Turn& turn);
  static bool is_stranded(const Entry& entry, WallTime now);
  void restart(Turn& turn, Entry& entry);
  static std::string clock_remark(const Entry& entry, WallTime now);

  // scheduler_fire.cc
  static bool is_armed(const Entry& entry);
  void arm(Entry& entry, WallTime not_before = {});
  std::uint64_t step(Turn& turn, Entry& entry);
  bool leave_gap(Entry& entry, WallTime due);
  std::uint64_t fill_gap(Turn& turn, Entry& entry);
  void pass_over(Entry& entry, WallTime due, const Times::Pause& pause);
  void begin_firing(Turn& turn, Entry& entry, WallTime due, bool caught_up);
  std::optional<WallTime> expiry_of(const Now& now, const Entry& entry, WallTime due) const;
  void fire(Turn& turn, Entry& entry, const FiringContext& occasion, Port::Done done);
  void fired(Turn& turn, Entry& entry, const FiringContext& occasion, const Result<Port::Run>& run);
  void warn(Turn& turn, Entry& entry);

  // scheduler_calls.cc
  Result<ScheduleAnswer> set(Turn& turn, const call::ChangeSchedule& call, bool room);
  Result<void> check_set(const call::ChangeSchedule& call, const Record* before, const Times& times,
                         const ScheduleDefinition& definition) const;
  std::vector<std::string> earlier_names(const call::ChangeSchedule& call,
                                         const Record& record) const;
  void continue_from(Record& record, const Entry& earlier, bool is_new) const;
  Result<ScheduleAnswer> amend(Turn& turn, const call::ChangeSchedule& call);
  Result<ScheduleAnswer> move(Turn& turn, const call::ChangeSchedule& call);
  Result<void> give_home(Turn& turn, const Entry& entry, const NodeId& home,
                         const wire::ChangeId& change);
  Result<ScheduleAnswer> remove(Turn& turn, const call::ChangeSchedule& call);
  Result<ScheduleAnswer> prune(Turn& turn, const call::ChangeSchedule& call);
  void run(Turn& turn, const call::ChangeSchedule& call, const Answered& answered);
  Record begin_anew(Record record, WallTime now);
  void withhold_failover(Record& record) const;
  void mend_failover(Turn& turn);
  Result<void> put(Turn& turn, const std::string& name, std::optional<Record> record,
                   const wire::ChangeId& change);
  Result<void> end(Turn& turn, const std::string& name, const call::ChangeSchedule& call);
  std::string warning_for(const Record& before, const call::ChangeSchedule& call,
                          bool changes) const;
  bool stays_removed(const Record& before, const Declarer& by, bool changes) const;
  Error no_room() const;
  bool is_store(const NodeId& node) const;
  bool is_same(const Declarer& one, const Declarer& other) const;
  bool is_pruned(const Entry& entry, const call::ChangeSchedule& call) const;

  // scheduler_view.cc
  static std::string describe(const Declarer& declarer);
  static std::string rename_remark(const Record& record);
  std::string gap_remark(const Entry& entry) const;
  Error not_found(const std::string& name) const;
  ScheduleRow row_of(const Now& now, const Entry& entry) const;

  static constexpr Millis kStoodStill{2'000};  // Shorter than the failure detection time.
  // The time to meet a live home node, for a node that has just started or only knows of that home.
  static constexpr Millis kMetWithin{5'000};
  static constexpr Millis kFarAhead{60'000};  // More than the clocks of a network differ.

  const NodeId self_;
  SharedSettings& settings_;
  const Declared& declared_;
  Random& random_;
  const Port port_;
  Marks marks_;
  Exchange exchange_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::uint64_t digest_ = 0;  // The sum of the versions of all schedules that are not removed.
  std::set<std::pair<WallTime, std::string>> ended_;
  std::size_t ended_bytes_ = 0;
  std::set<std::pair<WallTime, std::string_view>> timers_;

  MonoTime opened_{};
  Conditions conditions_;
  std::map<NodeId, MonoTime> absent_;  // When the failover begins for each missing home node.
  std::set<NodeId> refused_;
  WallTime back_at_{};                   // When this node's last outage or long stall ended.
  std::map<NodeId, WallTime> heard_at_;  // When all marks of each store last arrived.
  bool awaits_stores_ = false;           // A gap may be waiting for such marks.
  std::set<NodeId> away_;                // The home nodes whose failover has begun.
  MonoTime assign_at_ = kNever;
  bool wants_round_ = false;
  std::deque<Unconfirmed> unconfirmed_;  // The oldest first.
  MonoTime compare_at_{};
  bool may_be_home_ = false;       // This node may be the home of some schedule.
  std::set<std::string> to_mend_;  // This set is their home, but their records allow failover.
  std::uint64_t doubts_ = 0;       // Counts doubt(), which invalidates firings in progress.
  bool holds_jobs_ = false, holding_ = false;
  std::size_t dropping_ = 0;
  std::map<std::string, std::uint64_t> stood_in_;  // A mark's serial at its last failover firing.
  std::optional<WallTime> looked_at_;              // The wall clock in the last turn.
  MonoTime tell_restart_at_{};  // Limits the log, as thousands may restart together.
  bool has_fired_ = false;      // in this turn
  After stored_;
  ScheduleCounts totals_;  // of this node, over all schedules
};

}  // namespace headrace::schedule
