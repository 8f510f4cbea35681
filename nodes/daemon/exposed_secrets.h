// Finds the daemon's files of secrets that other users can read. Any thread. Blocks on the disk.
#pragma once

#include <string>
#include <vector>

#include "core/base/log.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

// One warning for each such file that a setting names, such as `password-file`. If the settings
// come from `config_file` and one of them holds a password itself, that file counts too.
std::vector<std::string> find_exposed_secrets(const std::vector<KeyValue>& settings,
                                              const std::string& config_file = {});

void log_exposed_secrets(const std::vector<std::string>& warnings, const Log& log);

}  // namespace headrace::daemon
