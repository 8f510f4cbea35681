// Scheduler: the schedules of a cluster, as one node with a store has them, and the firing of those
// that are its to fire. What users see of it: docs/guides/schedules.md.
//
// A schedule is a shared record. Its **home** fires it; while that is away, and if it has
// `failover`, the node with the lowest id **stands in**. A job and the mark that says so are one
// batch. A node that begins to fire a schedule, or has stood still, holds a round first (Exchange).
//
// Owned by the StoreEngine; one thread; nothing blocks but the first use of a time zone. A turn
// costs what is due in it.
#pragma once

#include "core/base/metric_list.h"
#include "core/call/schedule_calls.h"
#include "core/schedule/declared.h"
#include "core/schedule/exchange.h"
#include "core/schedule/firing.h"
#include "core/schedule/record.h"
#include "core/schedule/times.h"
#include "core/settings/shared_settings.h"

namespace headrace::schedule {

// What the rest of the node does for it.
struct Port {
  // When the job or event is sure to be taken: gives rows that are written with it, or refuses it.
  using Beside = std::function<Result<WriteBatch>(Turn& turn)>;
  struct Run : ScheduleRun {
    bool found = false;  // the job was there already: another node may have handed it over
  };
  // Once, now or in a later turn.
  using Done = std::function<void(Turn& turn, const Result<Run>& run)>;

  // `look_up`: a job may have that id already, and is then the one.
  std::function<void(Turn& turn, FiringOutput made, bool look_up, Beside beside, Done done)> make;
  std::function<void(Turn& turn, const WriteBatch& rows)> write;  // behind those of Beside
  std::function<void(const JobId& job)> stop;                     // wherever it is
  // If this node has made it and it has not begun.
  std::function<void(const JobId& job, std::function<void()> done)> drop;
  std::function<NodeId(const NodeId& node)> successor;     // of one that has retired; else itself
  std::function<std::string(const NodeId& node)> name_of;  // empty: it is not known
  std::function<bool(const std::string& name)> has_queue;
  std::function<bool(const std::string& topic)> has_consumer;  // at any node that runs
  calendar::FindZone find_zone;
  std::function<NodeId()> new_home;  // of a schedule that is created here
  std::function<bool(const NodeId& node)> is_set;
};

class Scheduler final {
 public:
  struct Conditions {
    bool view = false;  // the node has compared its records with another, or found none
    bool open = false;  // it takes new work
  };
  using Answered = std::function<void(Result<ScheduleAnswer> answer, const After& after)>;

  // The references must outlive this.
  Scheduler(NodeId self, SharedSettings& settings, const Declared& declared, Random& random,
            Port port);
  // Once, first. kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  void follow_record(Turn& turn, const std::string& record);  // any that has changed
  void set_there(const NodeId& node, bool there);             // with a store, and knows schedules
  void receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in) {
    exchange_.receive(turn, from, kind, in);
  }
  void ended(const std::vector<std::string>& tags, const ScheduleOutcome& job);

  // scheduler_calls.cc
  void change(Turn& turn, const call::ChangeSchedule& call, bool room, const Answered& answered);
  bool would_prune(const call::ChangeSchedule& call) const;
  // Whether the call is a move that must wait until this node knows how far the schedule has come.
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

  // Once a turn, before the jobs end theirs; and behind that.
  void fire_due(Turn& turn, Conditions conditions);
  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const;
  // Some that wait here may have been made elsewhere, too.
  bool holds_jobs() const { return holds_jobs_ || (holding_ && dropping_ > 0); }

  void invariants() const;  // see core/base/invariant.h

 private:
  enum class Role : std::uint8_t { kNone, kHome, kStandIn };
  struct Entry {
    Record record{};
    std::uint64_t version = 0;     // of that, as a hash
    std::uint64_t definition = 0;  // definition_hash()
    Result<Times> times = fail(Code::kInvalid, "");
    Mark* mark = nullptr;
    Role role = Role::kNone;
    bool informed = false;  // of what others have fired
    bool firing = false;    // and not done with that
    bool told_orphan = false;
    bool awaited_daemon = false;      // when its role was last assigned
    std::optional<WallTime> wakes{};  // as in timers_
    WallTime catches_up{};            // all times through this one
    MonoTime declared_at{};

    const std::string& name() const { return mark->name; }
    WallTime floor() const { return std::max(record.since, mark->through); }
  };

  // scheduler.cc
  Entry* find(const std::string& name, std::uint64_t born);
  void follow(Turn& turn, const std::string& name, bool made_here = false);
  void count(const Entry& entry, bool in);
  void forget(const std::string& name);
  NodeId who_fires(const Record& record) const;
  bool fires_alone(const Record& record) const;
  void assign(const Now& now, Entry& entry);
  void doubt();
  bool hear(const Mark& told);
  void heard_by(const NodeId& node, std::uint64_t serial);
  bool is_undeclared(const Now& now, const Entry& entry) const;
  bool awaits_its_daemon(const Entry& entry) const;
  bool is_orphan(const Now& now, const Entry& entry) const;

  // scheduler_clock.cc
  void follow_clock(Turn& turn);
  static bool is_stranded(const Entry& entry, WallTime now);
  void restart(Turn& turn, Entry& entry);
  static std::string clock_remark(const Entry& entry, WallTime now);

  // scheduler_fire.cc
  static bool is_armed(const Entry& entry);
  void arm(Entry& entry, WallTime not_before = {});
  std::uint64_t step(Turn& turn, Entry& entry);
  std::optional<WallTime> expiry_of(const Now& now, const Entry& entry, WallTime due) const;
  void fire(Turn& turn, Entry& entry, const FiringContext& occasion, Port::Done done);
  void fired(Turn& turn, Entry& entry, const FiringContext& occasion, const Result<Port::Run>& run);
  void warn(Turn& turn, Entry& entry);

  // scheduler_calls.cc
  Result<ScheduleAnswer> set(Turn& turn, const call::ChangeSchedule& call, bool room);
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
  bool is_same(const Declarer& one, const Declarer& other) const;
  bool is_pruned(const Entry& entry, const call::ChangeSchedule& call) const;

  // scheduler_view.cc
  static std::string describe(const Declarer& declarer);
  Error not_found(const std::string& name) const;
  ScheduleRow row_of(const Now& now, const Entry& entry) const;

  static constexpr Millis kStoodStill{2'000};  // less than it takes to be taken for dead
  static constexpr Millis kFarAhead{60'000};   // more than the clocks of a network differ

  const NodeId self_;
  SharedSettings& settings_;
  const Declared& declared_;
  Random& random_;
  const Port port_;
  Marks marks_;
  Exchange exchange_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::uint64_t digest_ = 0;  // the sum of their versions, but of those that are ended
  std::set<std::pair<WallTime, std::string>> ended_;
  std::size_t ended_bytes_ = 0;
  std::set<std::pair<WallTime, std::string_view>> timers_;

  MonoTime opened_{};
  Conditions conditions_;
  std::map<NodeId, MonoTime> absent_;  // homes: from when on they are stood in for
  std::set<NodeId> away_;              // those whose time has come
  MonoTime assign_at_ = kNever;
  bool wants_round_ = false;
  bool may_be_home_ = false;       // of some schedule
  std::set<std::string> to_mend_;  // this set is their home, and their records allow failover
  std::uint64_t doubts_ = 0;       // so far: what was decided before the last is decided again
  bool holds_jobs_ = false, holding_ = false;
  std::size_t dropping_ = 0;
  std::map<std::string, std::uint64_t> stood_in_;  // the serial of its mark, when it last did
  std::optional<WallTime> looked_at_;              // the clock, in the last turn
  MonoTime tell_restart_at_{};                     // thousands may restart together
  bool has_fired_ = false;                         // in this turn
  After stored_;
  ScheduleCounts totals_;  // of this node, over all schedules
};

}  // namespace headrace::schedule
