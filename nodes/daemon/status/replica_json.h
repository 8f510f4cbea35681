// A replica set as `headrace replicas list --json`, `headrace status --json` and the console show it.
#pragma once

#include "headrace/replicas.h"
#include "nodes/daemon/event_json.h"

namespace headrace::daemon {

inline Json replica_set_json(const ReplicaSetInfo& set) {
  auto hosts = Json::array();
  for (const ReplicaInfo& host : set.hosts) {
    hosts.push_back({{"id", host.id.hex()},
                     {"name", host.name},
                     {"state", host.state},
                     {"voter", host.voter},
                     {"lag_entries", host.lag_entries ? Json(*host.lag_entries) : Json()},
                     {"lag_bytes", host.lag_bytes ? Json(*host.lag_bytes) : Json()},
                     {"trouble", host.trouble.empty() ? Json() : Json(host.trouble)}});
  }
  return {{"id", set.id.hex()},       {"name", set.name},
          {"state", set.state},       {"primary", set.primary.empty() ? Json() : Json(set.primary)},
          {"survives", set.survives}, {"term", set.term},
          {"hosts", hosts},           {"warnings", set.warnings}};
}

}  // namespace headrace::daemon
