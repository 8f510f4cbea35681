// Who this process is, to whoever looks at a schedule that it has set.
#pragma once

#include "headrace/schedule.h"

namespace headrace::control {

// For a file, `path`; for a program, its own, or that of its script; for a person, user@host.
Declarer this_declarer(DeclaredBy kind, std::string_view path = {});

}  // namespace headrace::control
