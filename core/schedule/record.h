// The shared record of a schedule.
#pragma once

#include "core/call/schedule_codec.h"
#include "headrace/limits/messages.h"

namespace headrace::schedule {

inline constexpr std::string_view kRecords = "$schedule.";  // and its name

struct Record {
  // Remembered, since somebody may declare it again without knowing.
  struct Ended {
    Declarer by{};
    WallTime at{};
    bool pruned = false;  // it was no longer declared

    void fields(auto& f) {
      f.one(by);
      f.time(at).flag(pruned);
    }
  };

  ScheduleDefinition definition{};
  Declarer declarer{};
  NodeId home{};  // where it was first declared, or where it has moved since
  std::string home_name{};
  std::uint64_t born = 0;  // by chance: tells it from an earlier one of its name
  WallTime since{};  // no time up to here fires: it was declared, resumed or given other times then
  bool suspended = false;
  std::optional<Ended> ended{};
  // How far it had come before it was given a new `born`. Times up to here may have fired already.
  WallTime reached{};
  // The definition asks for failover, but it is stored without, because the home is a replica set.
  bool failover_withheld = false;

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
    reached = WallTime{Micros{std::min<std::uint64_t>(micros, INT64_MAX)}};
  }
};

}  // namespace headrace::schedule
