// The durable registrations and events of simulated programs, and the answers that the programs
// have received. These are plain values.
#pragma once

#include "core/call/durable_codec.h"
#include "tools/sim/network.h"
#include "tools/sim/workloads/plan.h"

namespace headrace::sim {

using Serial = std::uint64_t;  // Numbers the events from 0, and is the low half of an event's ID.

struct Destination {
  MachineNumber at = 0;
  std::string name{};
  DurableRecord record{};
  // The registration is made late and is removed again. All nodes know the others from the start.
  bool fickle = false;

  bool wants(const std::string& topic) const {
    const std::string& own = record.wanted.topic;
    return own == topic || (own.ends_with('>') && topic.starts_with(own.substr(0, own.size() - 1)));
  }
};

struct RowPlan {
  EventId id{};
  std::size_t bundle = 0;
  DurableEvent event{};
  unsigned fails = 0;   // So many attempts of each callback fail.
  bool poison = false;  // The event crashes the process of its first destination.
};

// What commits together: one publish, a transaction, or the outputs of one run of a job.
struct Bundle {
  MachineNumber caller = 0, owner = 0;
  Level level = Level::kDisk;
  std::vector<Serial> events{};
  std::vector<Tag> jobs{};
  Tag parent = 0;
  bool of_table = false;  // The call is that of a database relay, whose unmatched events are kept.

  MonoTime born{};  // The time of the first call. Bundles are numbered in this order.
  MonoTime acknowledged = kNever;
  unsigned asks = 0;
  bool open = false;
  bool refused = false;       // The call has definitely failed, or the run has.
  bool may_be_lost = false;   // Its durability level or a restore of the owner allows a loss.
  bool at_latecomer = false;  // The owner has just started, and may know no registration yet.
};

struct DurablePlan {
  std::vector<Destination> destinations;
  std::vector<RowPlan> events;
  std::vector<Bundle> bundles;
};

}  // namespace headrace::sim
