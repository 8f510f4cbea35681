// Runs one measurement on a Lan of its own, and checks with the switch's counters that the payloads
// have crossed the link. A role that uses a Unix socket or shared memory instead fails the check.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tools/bench/headline_set.h"
#include "tools/bench/lan/lan_switch.h"

namespace headrace::bench {

// The roles get the machines of the Lan in their order.
struct LanRole {
  const char* name;
  // How often the role's machines together must send and receive each payload, at least.
  unsigned sends = 0;
  unsigned receives = 0;
  unsigned machines = 1;
};

struct LanFigure {
  double figure = 0;
  std::uint64_t payload_bytes = 0;  // Of all events or jobs, each counted once.
  double seconds = 0;               // The time that these events or jobs took.
};

struct LanWork {
  std::vector<LanRole> roles;
  std::function<Result<LanFigure>(const Machines&)> measure;
};

HeadlineMeasurement on_lan(std::string name, const LinkShape& shape, const LanWork& work,
                           std::string need = {});

}  // namespace headrace::bench
