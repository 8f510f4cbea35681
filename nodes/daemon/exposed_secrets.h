// Finds passwords in a configuration file that other users can read. Any thread. Blocks on the disk.
#pragma once

#include <filesystem>
#include <vector>

#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

// kInvalid: one of `settings`, which come from `config_file`, holds a password, and other users can
// read or change that file.
Result<void> check_passwords_are_hidden(const std::vector<KeyValue>& settings,
                                        const std::filesystem::path& config_file);

}  // namespace headrace::daemon
