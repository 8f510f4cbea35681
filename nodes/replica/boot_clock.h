// The clock of replicas and leases. Unlike the loop's clock, it goes on while the machine is
// suspended, so a primary that wakes up knows that its lease has ended.
#pragma once

#include "nodes/threads/clock.h"

namespace headrace::hosting {

using runtime::boot_time;

inline Now boot_now() { return {boot_time(), runtime::wall_now()}; }

}  // namespace headrace::hosting
