// The call with which `headrace status` asks each member about itself.
// calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

// The size of a report and the time to make it do not depend on the number of jobs.
struct NodeReport {
  // The file system of the data directory, in bytes. `total` is 0 if the size is not known.
  struct Disk {
    std::uint64_t total = 0, free = 0;
    std::uint64_t needed = 0;  // With this much free space, a full store accepts work again.
    bool full = false;         // The store refuses new work.
    // The next two are reported only if the disk is nearly full.
    Bytes directory{};        // The data directory.
    std::uint64_t store = 0;  // The size of the node's store and replica in that directory.
    std::uint64_t inodes = 0, free_inodes = 0;  // Both are 0 unless few inodes are free.
    std::uint64_t dead_letters =
        0;  // What the GIVEN_UP and ERROR jobs take that await an operator.

    void fields(auto& f) {
      f.number(total).number(free).number(needed).flag(full);
      f.bin(directory, limits::kFrameBytes).number(store).number(inodes).number(free_inodes);
      f.number(dead_letters);
    }
  };
  struct Consumer {
    std::string topics{};
    unsigned slots = 0, running = 0;
    bool is_async = false;  // The slots share one thread.

    void fields(auto& f) {
      f.text(topics, limits::kTopicBytes).number(slots).number(running).flag(is_async);
    }
  };
  struct Store {
    NodeId id{};
    std::string name{}, endpoint{};

    void fields(auto& f) {
      f.id(id).text(name, limits::kNameBytes).text(endpoint, limits::kEndpointBytes);
    }
  };
  // A node, leaf or client of another protocol version. Only a node has an ID.
  struct RefusedPeer {
    NodeId id{};
    std::string name{};      // Such as "a leaf at 10.0.0.5".
    std::string conflict{};  // Names both sides, their releases and the remedy.

    void fields(auto& f) {
      f.id(id).bin(name, limits::kFrameBytes).bin(conflict, limits::kFrameBytes);
    }
  };

  std::vector<Consumer> consumers{};
  Disk disk{};
  std::optional<Micros> last_backup{};  // The age of the backup.
  Bytes outbox{};                       // An encoded OutboxInfo. Empty without a store.
  Bytes move{};                         // An encoded MoveReport. Empty without a store.
  // An endpoint that the node is configured to join, and at which it has never met a node.
  std::string silent_seed{};
  Bytes progress{};  // An encoded ProgressReport.
  Bytes security{};  // An encoded SecurityReport.
  // The store has just restarted, and misses earlier workers. Those may be leaves that still run jobs.
  bool awaits_leaves = false;
  std::vector<NodeId> namesakes{};     // The offline stores whose name or address this store has.
  std::vector<NodeId> unmet_stores{};  // The offline stores that only other nodes have met.
  // The stores that a leaf has served for a while, if there are several.
  std::vector<Store> served_stores{};
  std::vector<RefusedPeer> refused_peers{};

  void fields(auto& f) {
    f.list(consumers, limits::kValueElements).one(disk).span(last_backup);
    f.bin(outbox, limits::kFrameBytes).bin(move, limits::kFrameBytes);
    f.bin(silent_seed, limits::kFrameBytes).bin(progress, limits::kFrameBytes);
    f.bin(security, limits::kFrameBytes).flag(awaits_leaves).ids(namesakes, limits::kMembers);
    f.ids(unmet_stores, limits::kMembers).list(served_stores, limits::kMembers);
    f.list(refused_peers, limits::kMembers);
  }
};

struct ReadReport {
  static constexpr Kind kKind{127};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // A NodeReport.
  // Makes a store that has not synced lately try a write. A later report shows the outcome.
  enum class Probe : std::uint8_t {
    kNone,
    kWrite,  // The sync follows within a second.
    kAdd,    // The sync follows at once, and the report says what would become of an add.
  };
  NodeId node{};  // Zero means the node that receives the call.
  Probe probe = Probe::kNone;

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node).number(probe, static_cast<std::uint64_t>(Probe::kAdd)); }
};

}  // namespace headrace::call
