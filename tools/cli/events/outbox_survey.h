// Reads the outboxes of all nodes of a cluster, all at once. The client's node forwards the calls.
#pragma once

#include <string>
#include <vector>

#include "headrace/client.h"
#include "tools/cli/json.h"

namespace headrace::cli {

struct NodeOutbox {
  Member node;
  Result<OutboxInfo> info;  // Or why the node could not be asked.
};

Json node_outbox_json(const NodeOutbox& outbox);

// Returns an entry for each owner node, by name. `destination` is as for Outbox::info().
// A node that does not know the destination has an empty list.
Result<std::vector<NodeOutbox>> survey_outboxes(Client& client, const std::string& destination);

}  // namespace headrace::cli
