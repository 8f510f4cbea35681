// A consumer whose jobs run in another process. See job::ConsumerConfig::is_remote.
#pragma once

#include <functional>
#include <string>

#include "headrace/node.h"

namespace headrace::runtime {

// Like Node::consume(). The handler calls DeferredRun::confirm_start() when the worker has the job.
Result<Consumer> consume_remotely(Node& node, const std::string& topics,
                                  std::function<JobOutcome(RunningJob&)> handler,
                                  const ConsumerOptions& options, std::string label);

}  // namespace headrace::runtime
