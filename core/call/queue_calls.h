// Calls about queues and job transfers between owners. calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/wire/settings.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

struct ChangeQueue {
  static constexpr Kind kKind{108};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // The queue's encoded options after the change.
  enum class How : std::uint8_t {
    kSet,      // Sets these options, and creates the queue if necessary.
    kAmend,    // Sets these options of an existing queue.
    kDeclare,  // Creates the queue, unless it exists.
    kReplace,  // Replaces all options, but keeps the suspended and draining states.
  };
  wire::ChangeId change{};
  How how = How::kSet;
  std::string name{};
  ParamSet options{};

  template <typename Fields>
  void fields(Fields& f) {
    f.id(change)
        .number(how, static_cast<std::uint64_t>(How::kReplace))
        .text(name, limits::kQueueNameBytes)
        .params(options);
  }
};

struct ViewQueues {
  static constexpr Kind kKind{109};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr Action kAction = Action::kRead;
  using Answer = QueueView;
  enum class Part : std::uint8_t { kOwners, kQueues, kConsumers };
  Part part = Part::kOwners;
  NodeId node{};       // The node to ask. Zero means any node with a store.
  std::string name{};  // Selects one queue, which is reported in full.

  NodeId addressee() const { return node; }
  template <typename Fields>
  void fields(Fields& f) {
    f.number(part, static_cast<std::uint64_t>(Part::kConsumers))
        .id(node)
        .text(name, limits::kQueueNameBytes);
  }
};

struct ReadQueueMetrics {
  static constexpr Kind kKind{149};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // A QueueMetrics (queue_metrics.h).
  NodeId node{};         // Zero means any node with a store.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node); }
};

// MoveQueue and HandOver begin or continue a long operation, and are repeated until it is done.
struct MoveQueue {
  static constexpr Kind kKind{114};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // a Headway
  NodeId at{};           // The answering node. Only the home node begins a move, unless `force`.
  std::string name{};
  NodeId to{};
  bool force = false;
  enum class Step : std::uint8_t {
    kBegin,   // Begins the move, unless it is in progress.
    kFollow,  // Watches a move that has begun, and does not restart a move that was undone.
    kCancel,  // Cancels any move in progress. `to` is zero.
  };
  Step step = Step::kBegin;

  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.id(at).text(name, limits::kQueueNameBytes).id(to).flag(force);
    f.number(step, static_cast<std::uint64_t>(Step::kCancel));
  }
};

struct HandOver {  // Only a node's own program makes this call.
  static constexpr Kind kKind{115};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kHandOver;
  using Answer = Bytes;  // a Headway
  enum class Step : std::uint8_t {
    kGo,
    kPress,  // Requeues the jobs that are still running.
    kStay,   // Abandons the hand-over.
  };
  Step step = Step::kGo;
  // The successor node, as in HandOverOptions::to.
  std::string heir{};
  bool retire = false;

  void fields(auto&) {}
};

// Ends the pauses that one owner has imposed on the consumers of one node.
struct ResumeWorkers {
  static constexpr Kind kKind{135};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // a Resumed
  struct Resumed {
    std::uint64_t count = 0;  // of pauses

    void fields(auto& f) { f.number(count); }
  };
  NodeId at{};  // The answering node.
  NodeId worker{};

  NodeId addressee() const { return at; }
  std::string change_text() const { return "resume the paused workers of node " + worker.hex(); }
  void fields(auto& f) { f.id(at).id(worker); }
};

// Asks an owner which of these jobs, transferred from another node, the owner still remembers.
struct FindIds {
  static constexpr Kind kKind{118};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // a Found
  struct Found {
    std::vector<std::size_t> indexes{};  // into `ids`

    void fields(auto& f) { f.numbers(indexes, limits::kIdsInQuestion, limits::kIdsInQuestion - 1); }
  };
  NodeId at{};  // The answering node.
  std::vector<JobId> ids{};
  bool tombstones = true;  // Also finds the jobs that have moved on to another node.

  NodeId addressee() const { return at; }
  void fields(auto& f) { f.id(at).ids(ids, limits::kIdsInQuestion).flag(tombstones); }
};

}  // namespace headrace::call
