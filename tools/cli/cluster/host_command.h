// `headrace host`, which takes hosts out of service.
#pragma once

#include "tools/cli/cluster/host_control.h"
#include "tools/cli/command.h"
#include "tools/cli/json.h"

namespace headrace::cli {

int run_host(const Arguments& arguments);

// `headrace members remove`, which does the same as `headrace host forget`.
int run_members_remove(const Arguments& arguments);

// The console answers with the same JSON as the commands.
Json drained_json(const std::string& host, const HostLoad& load);
Json resumed_json(const std::string& host, const Resumed& resumed);
Json host_losses_json(const HostLosses& losses);

}  // namespace headrace::cli
