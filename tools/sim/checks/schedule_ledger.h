// ScheduleLedger: the checkers of schedules. It goes by what machines write and run, and works out
// the times by itself: all its schedules are intervals. Owned by SchedulePrograms.
#pragma once

#include "core/schedule/marks.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct SchedulePlan {
  std::string name;
  MachineNumber home = 0;
  Millis every{};
  ScheduleDefinition definition{};
  WallTime asked{}, answered{};  // it was first declared between these, by the clock of its home
};

class ScheduleLedger final {
 public:
  // `in_touch`: all that run hear each other.
  ScheduleLedger(Ledger& ledger, const std::vector<std::unique_ptr<Machine>>& machines,
                 const std::vector<SchedulePlan>& plans, bool in_touch)
      : ledger_(ledger),
        machines_(machines),
        plans_(plans),
        in_touch_(in_touch),
        sites_(machines.size()) {}

  void started(MachineNumber at);
  void submitted(MachineNumber at, const WriteBatch& batch);
  void looks_at_clock(MachineNumber at);
  void begins(const job::HeldJob& job);
  // When none fires any more, all have ended and all stores have had time to talk. Up to `until` all
  // clocks had come before that.
  void finish(WallTime until);
  std::map<std::string, schedule::Mark> marks_at(MachineNumber at) const;
  const std::map<std::string, std::uint64_t>& seen() const { return seen_; }

 private:
  struct Made {
    MonoTime at{};
    WallTime highest{};  // that the machine's clock had shown
  };
  struct Time {
    const SchedulePlan* plan = nullptr;
    WallTime due{};
    std::map<MachineNumber, Made> made{};  // last; its commit may have been lost
  };
  struct Site {
    MonoTime started{};
    WallTime highest{};
    std::map<std::string, std::vector<std::pair<MonoTime, WallTime>>>
        through{};  // of its marks, in this life
  };

  static std::string named(const Time& time);
  void made(MachineNumber at, Time& time);
  bool was_known_elsewhere(MachineNumber at, const Time& time) const;
  std::vector<JobState> jobs_for(const Time& time) const;
  void finish(const SchedulePlan& plan, WallTime until);
  void check_gap(const Time& missing, const Time& next);

  Ledger& ledger_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const std::vector<SchedulePlan>& plans_;
  const bool in_touch_;
  std::vector<Site> sites_;
  std::map<JobId, Time> times_;
  WallTime listed_{};  // they are, up to here
  std::map<std::string, std::uint64_t> seen_;
};

}  // namespace headrace::sim
