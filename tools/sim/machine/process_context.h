// ProcessContext: what the parts of a simulated process (DiskThreads, JobHandlers and EventProgram)
// know about their machine, and how they reach its loop. Everything here outlives the process.
#pragma once

#include <functional>
#include <string>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct ProcessContext {
  const MachinePlan& plan;
  Program* const& program;  // Null if the scenario has none.
  StandstillState& standstill;
  const bool& paused;
  std::string name;  // Of the machine.

  // Reads the machine's clocks.
  std::function<Now()> now;
  // Queues an input for the next turn of the Peer.
  std::function<void(std::function<void(Peer&, const Now&)>)> input;
  // Schedules a turn.
  std::function<void()> wake;
  // Calls a function after a delay, unless the process has ended by then.
  std::function<void(Nanos, std::function<void()>)> after;
  // Writes a detail to the trace, behind the machine's name.
  std::function<void(const std::string&)> tell;
};

}  // namespace headrace::sim
