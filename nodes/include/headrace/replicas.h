// Replicas: creates and manages replica sets. Get one from Node::replicas() or Client::replicas().
//
//   node.replicas().create("main", {"a", "b", "c"});
//
// A replica set stores jobs, durable events and schedules on several hosts, so that they outlive
// any one machine. See docs/guides/replication.md. The rules for threads and errors in
// headrace/node.h apply. Every member function blocks, and may be repeated after a failure.
//
// A node is given by its name, its ID or the beginning of its ID. kNotFound: there is no such set
// or node. kUnreachable: the set has no quorum, or a node is offline. After kTimeout, a change that
// has begun goes on. A change needs a credential with the role node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

class CallTarget;

// One host of a replica set.
struct ReplicaInfo {
  NodeId id{};
  std::string name{};
  // "primary", "backup", "electing" (it has lost the primary), "joining" (it waits for a copy, or
  // catches up after one), "copying", "damaged", "recovering" or "offline".
  std::string state{};
  bool voter = false;  // It counts for the quorum.
  // How far it is behind the primary. Unset without a primary, or without a replica.
  std::optional<std::uint64_t> lag_entries{}, lag_bytes{};
  std::string trouble{};  // What is wrong with this host, if anything.
};

struct ReplicaSetInfo {  // The state of a replica set and of its hosts.
  NodeId id{};           // Of the set's node.
  std::string name{};
  // "healthy", "degraded" (it works, but a host is missing, behind or in trouble), "unavailable"
  // (it has no primary), "forming" or "dissolving".
  std::string state{};
  std::string primary{};   // The name of that host. Empty if there is none.
  unsigned survives = 0;   // How many more hosts may fail before the set stops.
  std::uint64_t term = 0;  // Grows with each election.
  std::vector<ReplicaInfo> hosts{};
  std::vector<std::string> warnings{};  // For example, that two hosts share a machine.
};

struct CreateSetOptions {  // The options for creating a replica set.
  // Wait until the hosts have moved their earlier work into the set. The timeout then starts again
  // whenever the move makes progress. `warnings` names what stays on one disk.
  bool wait = true;
  // Create the set although a node that the hosts join has never answered.
  bool force = false;
};

struct AddHostOptions {  // The options for adding a host to a replica set.
  bool wait = true;      // As in CreateSetOptions, for the earlier work of the new host.
};

class Replicas {
 public:
  explicit Replicas(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Creates a set on one to five running nodes with a data directory, and waits until it works.
  // Does nothing if the set exists with these hosts. kInUse: the name or a host is taken.
  // kUnreachable: a node that the hosts join has never answered, so it may host such a set.
  Result<ReplicaSetInfo> create(const std::string& name, const std::vector<std::string>& hosts,
                                Millis timeout = Millis{60000});
  Result<ReplicaSetInfo> create_with(const std::string& name, const std::vector<std::string>& hosts,
                                     CreateSetOptions options, Millis timeout = Millis{60000});
  Result<std::vector<ReplicaSetInfo>> list(Millis timeout = Millis{5000}) const;  // By name.

  // Adds a host, and waits until its copy is complete and its earlier work is in the set.
  Result<ReplicaSetInfo> add(const std::string& name, const std::string& host,
                             Millis timeout = Millis{600000});
  Result<ReplicaSetInfo> add_with(const std::string& name, const std::string& host,
                                  AddHostOptions options, Millis timeout = Millis{600000});
  // Removes a host, which may be offline. kInvalid: the other hosts would be no quorum, or the host
  // is offline and may have the last intact replica. `force` accepts the loss of that replica. With
  // `force`, a running host whose set has no primary also leaves the set without asking the others.
  Result<ReplicaSetInfo> remove(const std::string& name, const std::string& host,
                                bool force = false, Millis timeout = Millis{30000});
  // Makes that host the primary.
  Result<ReplicaSetInfo> promote(const std::string& name, const std::string& host,
                                 Millis timeout = Millis{30000});
  // For a set whose quorum is lost permanently: restarts the set with one surviving host as its
  // only host. Work that only the lost hosts had is lost. An empty `host` means the surviving host
  // with the most recent log. The warnings say which host was chosen, and what may be lost.
  // kInvalid: the set has a primary, or another survivor has a better replica than `host`.
  // kUnreachable: a running host does not report its replica. `force` skips the comparison.
  Result<ReplicaSetInfo> recover(const std::string& name, const std::string& host = {},
                                 Millis timeout = Millis{600000});
  Result<ReplicaSetInfo> recover(const std::string& name, const std::string& host, bool force,
                                 Millis timeout = Millis{600000});
  // Hands the set's jobs and queues over to the successor node `heir`, and ends the set.
  Result<void> dissolve(const std::string& name, const std::string& heir,
                        Millis timeout = Millis{600000});

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
