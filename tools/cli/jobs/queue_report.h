// Formats the state of queues as human-readable text.
#pragma once

#include "headrace/queue.h"

namespace headrace::cli {

std::string options_text(const ParamSet& options);
std::string list_text(const QueueReport& report, bool wide);
std::string show_text(const QueueInfo& queue, bool wide);

}  // namespace headrace::cli
