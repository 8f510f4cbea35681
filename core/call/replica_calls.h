// The calls with which `headrace replicas` talks to the hosts of a replica set. Both are answered
// at once. nodes/control/replicas.cc begins a change, and then watches the views until it is done.
// calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/replicas.h"

namespace headrace::call {

enum class SetPhase : std::uint8_t {
  kForming,     // Some of the first hosts have no replica yet. The set's node does not run.
  kActive,      // The set's node runs at the primary, and the hosts keep their jobs in the set.
  kDissolving,  // The set's node hands its jobs over, and the hosts use their own stores again.
};

// What one node knows about the replica set that it hosts.
struct ReplicaView {
  enum class State : std::uint8_t {
    kNone,  // The node hosts no set.
    kPrimary,
    kBackup,      // The host is in contact with a primary.
    kElecting,    // The host is in contact with no primary.
    kEmpty,       // It has no usable replica, and waits for a copy.
    kCopying,     // It receives a copy.
    kFailing,     // Its replica cannot be opened or written at present.
    kRecovering,  // `headrace replicas recover` is at work.
  };
  // A member of the set. Only the primary knows the fields from `copying` on.
  struct Host {
    NodeId id{};
    std::string name{};
    bool voter = false;
    bool in_touch = false;  // The replica has answered lately. A backup tracks only the primary.
    bool copying = false;
    bool full = false;
    std::uint64_t lag_entries = 0, lag_bytes = 0;
    std::string other_set{};       // The name of the set that it hosts instead.
    std::uint64_t lag_millis = 0;  // How long the host takes to store what the primary appends.
    std::uint64_t disk_wait_millis = 0;  // The age of its oldest unfinished write.
    std::vector<NodeId> unreached{};     // The hosts that do not answer its probes.
    bool misses_node = false;            // Its messages do not reach the set's node.
    bool wrong_clock = false;            // Its clock disagrees with the clocks of a quorum.
    bool damaged = false;                // Its replica still votes, but waits for a rebuild.

    void fields(auto& f) {
      f.id(id).text(name, limits::kNameBytes).flag(voter).flag(in_touch).flag(copying).flag(full);
      f.number(lag_entries).number(lag_bytes).text(other_set, limits::kNameBytes);
      f.number(lag_millis).number(disk_wait_millis).ids(unreached, limits::kReplicaHosts);
      f.flag(misses_node).flag(wrong_clock).flag(damaged);
    }
  };

  State state = State::kNone;
  std::string trouble{};  // What is wrong with this replica, or why the last operation failed.
  NodeId set{};
  std::string name{};
  std::uint64_t generation = 0;  // Grows with each recovery.
  SetPhase phase = SetPhase::kForming;
  std::uint64_t term = 0;
  std::uint64_t last_index = 0;  // Of its log.
  NodeId primary{};              // Zero if the host is in contact with no primary.
  bool open = false;             // The set's node runs at this host.
  bool changing = false;         // The last change of `hosts` or `phase` is not committed yet.
  std::vector<Host> hosts{};
  std::uint64_t last_term = 0;  // Of the entry at `last_index`.
  // The path of a replica that a recovery has superseded, until its jobs have been salvaged.
  std::string set_aside{};

  void fields(auto& f) {
    f.number(state, static_cast<std::uint64_t>(State::kRecovering));
    f.text(trouble, limits::kErrorBytes).id(set).text(name, limits::kNameBytes).number(generation);
    f.number(phase, static_cast<std::uint64_t>(SetPhase::kDissolving));
    f.number(term).number(last_index).id(primary).flag(open).flag(changing);
    f.list(hosts, limits::kReplicaHosts).number(last_term).bin(set_aside, limits::kFrameBytes);
  }
};

struct ViewReplica {
  static constexpr Kind kKind{150};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // A ReplicaView.
  NodeId node{};         // Zero means the node that receives the call.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node); }
};

// Begins a change, and may be repeated. kFull means that the caller should look at the views and
// try again: another change is in progress, or `node` is not the primary.
struct ChangeReplicas {
  static constexpr Kind kKind{151};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // Empty.
  enum class How : std::uint8_t {
    kCreate,    // At the first of `hosts`.
    kAdd,       // These four go to the primary. `hosts` holds the one host, or the successor.
    kRemove,    //
    kPromote,   //
    kDissolve,  //
    kRecover,   // At the surviving host. Ignored unless the set is still in `generation`.
    kLeave,     // At a host, which sets its replica aside without asking the others.
  };
  struct Host {
    NodeId id{};
    std::string name{};

    void fields(auto& f) { f.id(id).text(name, limits::kNameBytes); }
  };

  NodeId node{};
  How how = How::kCreate;
  std::string name{};  // Of the set.
  std::vector<Host> hosts{};
  std::uint64_t generation = 0;

  NodeId addressee() const { return node; }
  std::string change_text() const {
    const std::string set = "the replica set " + name;
    const std::string host = hosts.empty() ? "no node" : "node " + hosts.front().name;
    switch (how) {
      case How::kCreate: return "create " + set;
      case How::kAdd: return "add " + host + " to " + set;
      case How::kRemove: return "remove " + host + " from " + set;
      case How::kPromote: return "make " + host + " the primary of " + set;
      case How::kDissolve: return "dissolve " + set;
      case How::kRecover: return "recover " + set;
      case How::kLeave: return "leave " + set;
    }
    return {};
  }
  void fields(auto& f) {
    f.id(node).number(how, static_cast<std::uint64_t>(How::kLeave)).text(name, limits::kNameBytes);
    f.list(hosts, limits::kReplicaHosts).number(generation);
  }
};

}  // namespace headrace::call
