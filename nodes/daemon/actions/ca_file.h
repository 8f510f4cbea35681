// The setting `ca` of a webhook or a mail: a file with the certificates of trusted authorities.
#pragma once

#include <string>

#include "nodes/daemon/actions/action.h"

namespace headrace::daemon {

// Returns the absolute path, or "" if the setting is absent. Opens no file.
// kForbidden: an untrusted registration names a file.
Result<std::string> take_ca_file(KeyValues& settings, const ActionPlace& place);

// kUnreachable: the file cannot be read now. An empty path is accepted.
Result<void> check_ca_file(const std::string& path);

}  // namespace headrace::daemon
