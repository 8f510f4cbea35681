// Lan: network namespaces for the roles of one measurement, and the switch between them. The
// namespaces have no names and no route to any other network. The kernel removes them when the last
// process of the measurement has ended, also after SIGKILL.
//
// start() moves the calling process into the LAN permanently. Call it from a process that exists
// only for this measurement and has no threads (see Crew).
#pragma once

#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"
#include "tools/bench/lan/lan_switch.h"
#include "tools/bench/lan/machines.h"
#include "tools/bench/process.h"

namespace headrace::bench {

class Lan final {
 public:
  // Creates up to kMostLanMachines machines. An error says which right or device is missing.
  Result<void> start(unsigned machines, const LinkShape& shape);

  const Machines& machines() const { return machines_; }
  const SwitchCounters& counters() const { return *counters_; }
  // The processor time that the switch has used. Fails if the switch has failed.
  Result<Nanos> switch_time();

 private:
  Machines machines_;
  std::vector<transport::Descriptor> namespaces_;
  Shared<SwitchCounters> counters_;
  Crew switch_;
};

// Tries to start a Lan in a child process. Fails like Lan::start(), with kForbidden.
Result<void> check_lan_rights();

}  // namespace headrace::bench
