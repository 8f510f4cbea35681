// Fits the remedies that name the daemon's systemd unit to a daemon that was started by hand.
#pragma once

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// Keeps the commands unless the daemons concerned are known to run without systemd.
void fit_service_commands(const Survey& survey, Trouble& trouble);

}  // namespace headrace::status
