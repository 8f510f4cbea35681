// The client's side of a reload, for `headrace reload` and `headrace node --check`.
#pragma once

#include <string>

#include "headrace/client.h"
#include "nodes/daemon/reload_report.h"
#include "tools/cli/json.h"

namespace headrace::cli {

// Makes the daemon reload its file. With `preview`, the daemon only says what it would change.
Result<daemon::ReloadReport> ask_reload(const Client& client, bool preview);

// {"node", "file", "changes", "omitted"}
Json reload_json(const Client& client, const daemon::ReloadReport& report);
// An indented line for each change.
std::string reload_lines(const daemon::ReloadReport& report);

}  // namespace headrace::cli
