// What a machine holds of a running process: gone with it. Internal to Machine.
#pragma once

#include "tools/sim/machine/disk_threads.h"
#include "tools/sim/machine/event_program.h"
#include "tools/sim/machine/job_handlers.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct Machine::Process {
  struct Link {
    Reach reach;
    std::array<wire::FrameBuilder, 2> lanes;
    Bytes route;  // Empty unless one end is a leaf.
  };
  struct Consumer {
    std::uint64_t occupancy = 0;  // after the last turn
    unsigned high = 0;            // before that
  };

  Process(DiskThreads threads, JobHandlers runs) : disk(std::move(threads)), handlers(std::move(runs)) {}

  DiskThreads disk;
  JobHandlers handlers;
  std::shared_ptr<EventProgram> event_program;
  std::unique_ptr<Peer> peer;
  std::map<NodeId, Link> links;
  std::map<std::string, Bytes> seed_routes;          // At a leaf, by endpoint.
  std::map<Bytes, wire::FrameBuilder> leaf_answers;  // Of this turn, by routing ID.
  std::array<std::unique_ptr<wire::FrameBuilder>, 2> own;
  std::map<job::ConsumerNumber, Consumer> consumers;
  std::map<CallNumber, Answered> calls;
  std::set<wire::Token> results_sent;  // Over a slow data lane.
  std::string traced_records{};

  // The loop.
  std::deque<Input> inputs;
  bool turn_due = false;
  std::uint64_t timer = 0;  // the newest
  MonoTime paused_at{};
  bool is_suspended = false;
  Nanos held_up{0};
  unsigned idle_turns = 0;
  MonoTime idle_since{};
  bool broke_invariant = false;  // only the first is reported, because others follow from it

  std::optional<Error> known_later;
};

}  // namespace headrace::sim
