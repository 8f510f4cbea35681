// Clocks: what one replica knows of the wall clocks of the other hosts.
//
// A reading is kept as an offset from this host's monotonic clock. So a jump of this host's wall
// clock shows at once, and a host that is offline still counts with its last reading.
#pragma once

#include <map>
#include <optional>

#include "core/replica/members.h"

namespace headrace::replica {

struct ClockReading {
  std::uint64_t millis = 0;  // Since the epoch. An earlier time counts as the epoch.
  bool confirmed = false;    // The sender knows that a quorum agrees.

  void fields(auto& f) { f.number(millis, kHighestNumber).flag(confirmed); }
};

class Clocks final {
 public:
  explicit Clocks(const NodeId& own) : own_(own) {}

  ClockReading read(const Now& now, const Config& config) const;
  // `reading` answers a message that this host has sent at `asked_at`. A late answer is ignored.
  void record(const Now& now, const NodeId& host, MonoTime asked_at, const ClockReading& reading);
  // Whether no quorum agrees with that host's clock, and a quorum agrees with a different clock.
  bool is_wrong(const Now& now, const Config& config, const NodeId& host) const;

 private:
  struct Known {
    Millis offset{};
    MonoTime confirmed_until = MonoTime::min();  // The host has said that a quorum agrees.
  };

  std::optional<Known> known(const Now& now, const NodeId& host) const;
  bool has_quorum_at(const Now& now, const Config& config, Millis offset) const;

  NodeId own_;
  std::map<NodeId, Known> others_;
};

}  // namespace headrace::replica
