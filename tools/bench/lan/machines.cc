#include "tools/bench/lan/machines.h"

#include <sched.h>

#include "core/base/check.h"

namespace headrace::bench {

void Machines::enter(unsigned machine) const {
  if (!are_apart()) return;
  HEADRACE_CHECK(machine < count);
  HEADRACE_CHECK(::setns(namespaces.at(machine), CLONE_NEWNET) == 0);
}

std::string Machines::address(unsigned machine) const {
  return are_apart() ? "10.77.0." + std::to_string(machine + 1) : "127.0.0.1";
}

std::string Machines::descriptor(unsigned machine) const {
  return std::to_string(are_apart() ? namespaces.at(machine) : -1);
}

}  // namespace headrace::bench
