// Reads the outboxes of all nodes of a cluster, by connecting to each node in turn.
#pragma once

#include <string>
#include <vector>

#include "headrace/client.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"

namespace headrace::cli {

struct NodeOutbox {
  Member node;
  Result<OutboxInfo> info;  // Or why the node could not be asked.
};

Json node_outbox_json(const NodeOutbox& outbox);

// Returns an entry for each member with a store, by name. `destination` is as for Outbox::info().
// A node that does not know the destination has an empty list.
Result<std::vector<NodeOutbox>> survey_outboxes(const Options& options, Client& client,
                                                const std::string& destination);

}  // namespace headrace::cli
