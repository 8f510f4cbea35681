// The shared record of a schedule.
#pragma once

#include "core/call/schedule_codec.h"
#include "headrace/limits/messages.h"

namespace headrace::schedule {

inline constexpr std::string_view kRecords = "$schedule.";  // The schedule's name follows.

struct Record {
  // A removal is remembered, because a program that is unaware of it may declare the name again.
  struct Ended {
    Declarer by{};
    WallTime at{};
    bool pruned = false;  // Removed because it was no longer declared.

    void fields(auto& f) {
      f.one(by);
      f.time(at).flag(pruned);
    }
  };

  ScheduleDefinition definition{};
  Declarer declarer{};
  NodeId home{};  // The node where the schedule was first declared, or to which it has moved.
  std::string home_name{};
  std::uint64_t born = 0;  // Random. Distinguishes schedules that have had the same name.
  WallTime since{};  // Only later times fire. Set at a declaration, a resume or a change of times.
  bool suspended = false;
  std::optional<Ended> ended{};
  // The last-fired time before `born` changed. Times up to here may have fired already.
  WallTime reached{};
  // The definition asks for failover, but it is stored without, because the home is a replica set.
  bool failover_withheld = false;
  // The origin of the schedule's jobs. See JobInfo::credential and JobInfo::tenant.
  std::string credential{}, tenant{};
  ProgramIdentity program{};  // Empty unless a program has declared the schedule.
  // The schedule that the program has declared in place of this one. See programs.h.
  std::string renamed_to{};

  ScheduleDefinition as_declared() const {
    ScheduleDefinition declared = definition;
    declared.failover |= failover_withheld;
    return declared;
  }

  void fields(auto& f) {
    f.one(definition).one(declarer).id(home).text(home_name, limits::kNameBytes).number(born);
    f.time(since).flag(suspended).maybe(ended);
    auto micros = static_cast<std::uint64_t>(reached.time_since_epoch().count());
    f.later(micros, std::uint64_t{0}).later(failover_withheld, false);
    f.later_if(!credential.empty(),
               [&] { f.text(credential, limits::kNameBytes).text(tenant, limits::kNameBytes); });
    f.later_if(!program.names.empty() || !renamed_to.empty(),
               [&] { f.one(program).text(renamed_to, limits::kScheduleNameBytes); });
    reached = WallTime{Micros{std::min<std::uint64_t>(micros, INT64_MAX)}};
  }
};

}  // namespace headrace::schedule
