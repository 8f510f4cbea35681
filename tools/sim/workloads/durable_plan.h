// What simulated programs register and publish durably, and what they were told of it. Plain state.
#pragma once

#include "core/call/durable_codec.h"
#include "tools/sim/network.h"
#include "tools/sim/workloads/plan.h"

namespace headrace::sim {

using Serial = std::uint64_t;  // of an event, from 0; the low half of its id

struct Destination {
  MachineNumber at = 0;
  std::string name{};
  DurableRecord record{};
  bool fickle = false;  // it comes late and is removed; the others are known to all from the start

  bool wants(const std::string& topic) const {
    return record.wanted.topic == topic || record.wanted.topic.ends_with('>');
  }
};

struct RowPlan {
  EventId id{};
  std::size_t bundle = 0;
  DurableEvent event{};
  unsigned fails = 0;   // attempts of its callbacks
  bool poison = false;  // it ends the process of the first destination
};

// What commits together: one publish, a transaction, or the outputs of one run of a job.
struct Bundle {
  MachineNumber caller = 0, owner = 0;
  Level level = Level::kDisk;
  std::vector<Serial> events{};
  std::vector<Tag> jobs{};
  Tag parent = 0;

  MonoTime born{};  // bundles are numbered in the order in which they were first asked for
  MonoTime acknowledged = kNever;
  unsigned asks = 0;
  bool open = false;
  bool refused = false;       // for certain, or its run has failed
  bool may_be_lost = false;   // by its level, or with its owner's store
  bool at_latecomer = false;  // whose store may know no registration when it answers
};

struct DurablePlan {
  std::vector<Destination> destinations;
  std::vector<RowPlan> events;
  std::vector<Bundle> bundles;
};

}  // namespace headrace::sim
