// Sends the events of open nodes when the process ends with exit(), which destroys no local Node.
//
// Any thread.
#pragma once

#include <memory>

namespace headrace::runtime {

class Runtime;

void send_events_at_exit(const std::shared_ptr<Runtime>& runtime);
// For a node that exit() destroys within one of the node's own callbacks. Such a node cannot close,
// so it sends its events and stays open until the process has ended.
void keep_until_process_ends(std::shared_ptr<Runtime> runtime);

}  // namespace headrace::runtime
