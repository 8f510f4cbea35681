// Discovery: what a node does to find others that nobody told it of, and to learn at once of a
// process that is gone. The beacon says where this node is and hears where others are; a connection
// that ended makes it ask that address whether anybody still listens. What follows from either is
// the membership's to decide.
//
// Owned by the Loop and called by its thread; nothing blocks. A beacon that can't be opened is noted
// and tried again: a node without one is found by its seeds all the same.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/base/random.h"
#include "core/wire/beacon.h"
#include "headrace/ids.h"
#include "headrace/time.h"
#include "transport/beacon.h"
#include "transport/dialling/knocker.h"

namespace headrace::runtime {

struct DiscoveryOptions {
  wire::BeaconPacket self;        // what it says
  std::uint16_t beacon_port = 0;  // 0: says and hears nothing
  transport::BeaconReach reach = transport::BeaconReach::kLoopback;
  std::string how_to_join{};  // The end of the warning that a node on loopback is alone.
};

struct DiscoveryHooks {
  // A node of this cluster says that it is there, known or not; or another of this node's identity.
  std::function<void(const NodeId& node, const transport::Endpoint& at)> heard;
  // Nobody listens at the address of this node any more.
  std::function<void(const NodeId& node)> refused;
  Log note;
  // A node of another cluster says that it is there. Called once for each of the first 16 clusters.
  std::function<void(const transport::Endpoint& at)> other_cluster{};
  // Whether this node has met another node with a store, and so has a cluster of its own.
  std::function<bool()> has_met_store{};
  // These two ask the node's Installation. Without them, the node greets every node that it hears.
  std::function<wire::Standing()> standing{};
  std::function<bool(const NodeId& node, const wire::Standing& standing)> may_greet{};
};

struct DiscoveryStats {
  std::uint64_t malformed = 0;  // no beacons, or saying what can't be
  std::uint64_t others = 0;     // of other clusters, or over loopback of other users and installations
  std::uint64_t heard = 0;      // of this one, but for its own
};

class Discovery final {
 public:
  Discovery(DiscoveryOptions options, DiscoveryHooks hooks, std::uint64_t seed);

  void start(MonoTime now);
  void stop();  // says and asks nothing any more
  // A connection from `node` has ended, which is known at `endpoint`.
  void ended(const NodeId& node, const transport::Endpoint& endpoint, MonoTime now);
  // One of fds() is readable.
  void ready() { ready_ = true; }
  // Once a turn. `live`: members, which sets the distance between beacons.
  void tick(MonoTime now, std::size_t live);
  // When tick() has something to do, or when one of fds() is readable. Negative ones are none.
  MonoTime next() const;
  std::array<int, 3> fds() const;

  unsigned said() const { return said_; }  // times that the beacon was sent
  const DiscoveryStats& stats() const { return stats_; }
  void metrics(MetricList& out) const;

 private:
  void open_beacon(MonoTime now);
  void say(MonoTime now, std::size_t live);
  void listen(MonoTime now, std::size_t live);
  void take(const transport::Beacon::Datagram& datagram, const transport::Beacon& beacon);
  void warn_if_alone();
  void warn_of_other_user(std::size_t live);
  void ignore(const wire::BeaconPacket& packet, const transport::Endpoint& at);
  void report_ignored(MonoTime now);

  struct IgnoredStore {
    transport::Endpoint at;
    wire::Standing standing;
    MonoTime report_at;  // kNever once the store has been reported.
  };

  const DiscoveryOptions options_;
  const DiscoveryHooks hooks_;
  Random random_;
  transport::Knocker knocker_;
  std::vector<transport::Beacon> beacons_;  // empty until one can be opened
  bool noted_ = false;                      // that it can't be opened
  bool has_warned_of_lan_ = false, has_warned_of_user_ = false;
  std::optional<transport::Endpoint> of_other_user_;  // A node with this cluster name.
  std::optional<transport::Endpoint> on_lan_;  // A node of this cluster that loopback cannot reach.
  unsigned said_ = 0;
  MonoTime say_at_ = kNever;   // also: try to open it
  MonoTime look_at_ = kNever;  // at the interfaces
  double tokens_ = 0;          // for datagrams
  MonoTime filled_{};
  bool ready_ = false;
  std::optional<MonoTime> deaf_until_;
  std::set<std::uint64_t> other_clusters_;
  std::map<NodeId, IgnoredStore> ignored_;
  DiscoveryStats stats_;
};

}  // namespace headrace::runtime
