// PeerConfig: the parameters with which a Peer is constructed.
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
#include "core/trust/key.h"
#include "core/trust/mode.h"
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
  std::uint64_t seed = 0;  // For random choices. A node draws the seed, and a simulation sets it.
  std::string name;
  std::string cluster = "default";
  std::string control_endpoint;
  std::string data_endpoint;
  std::vector<std::string> hosts{};  // See wire::Description, also for `loopback`.
  std::uint64_t loopback = 0;
  std::map<std::string, std::string> tags;
  std::vector<std::string> seeds;       // The control endpoints through which the node joins.
  std::vector<std::string> remembered;  // The endpoints of the members at an earlier start.
  // The node that takes durable calls: see is_node_name(). A node with a store ignores an endpoint.
  // Empty means the node's own store, or else the first seed that has a store.
  std::string owner;
  bool has_store = false;
  // The node's own public key if the node is a leaf, and otherwise empty. `id` is then
  // trust::leaf_id() of `credential_key` and this key.
  Bytes leaf_key{};
  bool reopened = false;    // This process has reopened the store after a failed write.
  bool daemon = false;      // A daemon answers ServeCall.
  bool is_service = false;  // See installation.h, also for `open_endpoint`.
  // The default address, if discovery finds only the installation there. Otherwise empty.
  std::string open_endpoint{};
  job::OwnerOptions jobs{};
  unsigned cores = 1;
  unsigned parallel = 0;  // The most handlers at a time, over all consumers. 0 means no limit.
  std::optional<job::Supervision> supervision{};
  std::uint64_t disk_bytes = 0;  // The size of the store's file system, or 0 if unknown.
  Bytes place{};  // Identifies the store's location. At a new location, the store may be a copy.
  bool moved = false;              // The operator says that the store was moved, and not copied.
  calendar::FindZone find_zone{};  // If empty, the node knows only UTC.
  // The schedules that the program has defined, also at earlier Peers of this process.
  std::shared_ptr<schedule::Declared::Own> declared{};
  Millis discovery{0};  // The time within which nodes answer the beacon. 0 means no beacon.
  // Adds the metrics of the parts around the Peer, such as sockets and the disk. May be empty.
  std::function<void(MetricList& out)> other_metrics{};
  // Adds the work that waits in those parts. May be empty.
  std::function<void(call::ProgressReport& report)> other_progress{};
  // `disk` and `last_backup` read the data directory, and may be empty. The Peer sets Disk::full.
  std::function<call::NodeReport::Disk()> disk{};
  std::function<std::optional<WallTime>()> last_backup{};

  trust::Mode security = trust::Mode::kPlain;
  std::string credential{};  // The name in the node's certificate. Empty without a credential.
  std::optional<trust::Key> credential_key{};  // The key in that certificate.
  // Null without a credential. The Peer adds to the set, which outlives the Peer.
  std::shared_ptr<trust::Revocations> revocations{};
  // Saves the set unless it is saved already, and returns the cause of a failure. May be empty.
  std::function<std::string()> save_revocations{};
  // How the node listens, for workers that follow it.
  std::string listen_host{};  // "*" or a numeric address.
  bool lan = false;
  std::vector<std::uint32_t> admitted_users{};  // Of a plain node. Includes the node's user.
  std::string version{};                        // The release that the node reports to the others.

  bool is_replica_set = false;        // This is the node of a replica set.
  ReplicaPort* replicas = nullptr;    // Null if the node cannot host a set. Outlives the Peer.
  std::optional<HostedSet> hosted{};  // See Peer::set_hosted().

  bool is_leaf() const { return !leaf_key.empty(); }
};

}  // namespace headrace
