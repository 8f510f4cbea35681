// The differences between two versions of a daemon's file. Pure functions.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "nodes/daemon/node_file.h"
#include "nodes/daemon/reload_report.h"

namespace headrace::daemon {

// The top-level keys that are new, have another value or are gone.
std::vector<FileOption> changed_options(const std::vector<FileOption>& before,
                                        const std::vector<FileOption>& after);

// Compares the tables of one `part`, ignoring their order. A table counts as changed, not as
// replaced, if it keeps its topic and its action.
std::vector<ReloadChange> changed_tables(const std::string& part, std::vector<Declared> before,
                                         std::vector<Declared> after);

std::vector<ReloadChange> changed_schedules(const std::map<std::string, ScheduleSpec>& before,
                                            const std::map<std::string, ScheduleSpec>& after);

}  // namespace headrace::daemon
