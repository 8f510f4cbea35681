// PeerConfig: what a Peer is told when it is made.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/metric_list.h"
#include "core/calendar/zone.h"
#include "core/call/report_calls.h"
#include "core/context/replica_port.h"
#include "core/job/consumer/supervision.h"
#include "core/job/owner/owner_options.h"
#include "core/schedule/declared.h"
#include "core/trust/mode.h"
#include "core/wire/protocol_level.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

namespace call {
struct ProgressReport;
}
namespace trust {
class Revocations;
}

struct PeerConfig {
  NodeId id;
  Incarnation incarnation = 0;
  std::uint64_t seed = 0;  // of its random choices; a node draws it, a simulation sets it
  std::string name;
  std::string cluster = "default";
  std::string control_endpoint;
  std::string data_endpoint;
  std::vector<std::string> hosts{};  // these two as in wire::Description
  std::uint64_t loopback = 0;
  std::map<std::string, std::string> tags;
  std::vector<std::string> seeds;       // control endpoints to join through
  std::vector<std::string> remembered;  // of an earlier start
  // Who takes durable calls: see is_node_name(). A node with a store ignores an endpoint. Empty:
  // the node's own store, or else the first seed that has one.
  std::string owner;
  bool has_store = false;
  bool reopened = false;  // by this process, after a failed write
  bool daemon = false;    // somebody answers ServeCall
  job::OwnerOptions jobs{};
  unsigned cores = 1;
  unsigned parallel = 0;  // of all its consumers together; 0: no limit
  std::optional<job::Supervision> supervision{};
  std::uint64_t disk_bytes = 0;    // of the file system under its store; 0: not known
  Bytes place{};                   // of the store: at another than before it may be a copy
  bool moved = false;              // ... but is none
  calendar::FindZone find_zone{};  // empty: it knows UTC alone
  // by its program, also to Peers before this one
  std::shared_ptr<schedule::Declared::Own> declared{};
  Millis discovery{0};  // within which nodes answer its beacon; 0: it has none
  // Adds the metrics of the parts around the Peer, such as sockets and the disk. May be empty.
  std::function<void(MetricList& out)> other_metrics{};
  // Likewise for the work that waits in those parts.
  std::function<void(call::ProgressReport& report)> other_progress{};
  // These two look at the data directory. Both may be empty. The Peer fills in Disk::full.
  std::function<call::NodeReport::Disk()> disk{};
  std::function<std::optional<WallTime>()> last_backup{};

  trust::Mode security = trust::Mode::kPlain;
  std::string credential{};  // The name in the node's certificate. Empty without a credential.
  // Null without a credential. The Peer adds to the set, which outlives the Peer.
  std::shared_ptr<trust::Revocations> revocations{};
  // How the node listens, for workers that follow it.
  std::string listen_host{};  // "*" or a numeric address.
  bool lan = false;
  std::vector<std::uint32_t> admitted_users{};  // Its own user among them. Empty: not private.
  std::string version{};                        // The release that the node reports to the others.
  ProtocolLevel advertised_level = kProtocolLevel;  // Tests lower it to play an earlier release.

  bool is_replica_set = false;        // This is the node of a replica set.
  ReplicaPort* replicas = nullptr;    // Null if the node cannot host a set. Outlives the Peer.
  std::optional<HostedSet> hosted{};  // See Peer::set_hosted().
};

}  // namespace headrace
