// ScheduleLedger: the checks of schedules. It watches what the machines write and run. All
// simulated schedules are intervals, so the ledger computes the due times itself. Owned by
// SchedulePrograms.
#pragma once

#include "core/schedule/marks.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct SchedulePlan {
  std::string name;
  MachineNumber home = 0;
  Millis every{};
  ScheduleDefinition definition{};
  // The schedule was first declared between these two times, by the clock of its home node.
  WallTime asked{}, answered{};
};

class ScheduleLedger final {
 public:
  // `in_touch`: all running machines can always reach each other.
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
  // Call this function when no schedule fires any more, all jobs have finished, and the stores have
  // exchanged their marks. Every clock had reached `until` before the schedules stopped.
  void finish(WallTime until);
  std::map<std::string, schedule::Mark> marks_at(MachineNumber at) const;
  const std::map<std::string, std::uint64_t>& seen() const { return seen_; }

 private:
  struct Made {
    MonoTime at{};
    WallTime highest{};  // The latest time that the machine's clock had shown.
  };
  struct Time {
    const SchedulePlan* plan = nullptr;
    WallTime due{};
    std::map<MachineNumber, Made> made{};  // The last firing. Its commit may have been lost.
  };
  struct Progress {
    WallTime through{};
    schedule::Gaps gaps{};
  };
  struct Site {
    MonoTime started{};
    WallTime highest{};
    // How each schedule's mark has advanced since the machine started.
    std::map<std::string, std::vector<std::pair<MonoTime, Progress>>> through{};
  };

  static std::string named(const Time& time);
  bool excuses_duplicate(const Time& time);
  void made(MachineNumber at, Time& time);
  bool was_known_elsewhere(MachineNumber at, const Time& time) const;
  bool was_put_off(MachineNumber at, const Time& time) const;
  std::vector<JobState> jobs_for(const Time& time) const;
  void finish(const SchedulePlan& plan, WallTime until);
  void check_gap(const Time& missing, const Time& next);

  Ledger& ledger_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const std::vector<SchedulePlan>& plans_;
  const bool in_touch_;
  std::vector<Site> sites_;
  std::map<JobId, Time> times_;
  WallTime listed_{};  // `times_` holds all due times up to this one.
  std::map<std::string, std::uint64_t> seen_;
};

}  // namespace headrace::sim
