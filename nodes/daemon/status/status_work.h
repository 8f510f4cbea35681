// The troubles of queues, schedules and durable events. status_stalls.h adds their stalls.
#pragma once

#include "nodes/daemon/status/status.h"

namespace headrace::status {

std::vector<Trouble> find_waiting_work(const Survey& survey, const std::vector<QueueStatus>& queues,
                                       const Criteria& criteria);

}  // namespace headrace::status
