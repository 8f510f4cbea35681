// Calls about queues, and about jobs that move between owners.
// calls.h explains what a call type declares.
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
  using Answer = Bytes;  // its options then, encoded
  enum class How : std::uint8_t {
    kSet,      // these options, and makes it if need be
    kAmend,    // of one that is there
    kDeclare,  // unless it is there
    kReplace,  // all options, but whether it is suspended or draining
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
  NodeId node{};       // whose; zero: of any with a store
  std::string name{};  // of one queue, which is told in full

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
  static constexpr Need kNeeds{Feature::kMetrics, "reports no metrics"};
  using Answer = Bytes;  // A QueueMetrics (queue_metrics.h).
  NodeId node{};         // Zero means any node with a store.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node); }
};

// These two begin or go on with something that takes time, and are asked again until it is done.
struct MoveQueue {
  static constexpr Kind kKind{114};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // a Headway
  NodeId at{};           // who answers: only its home begins a move, unless by force
  std::string name{};
  NodeId to{};
  bool force = false;
  enum class Step : std::uint8_t {
    kBegin,   // unless it is under way
    kFollow,  // it has begun, and is not to begin again if it was undone
    kCancel,  // whichever move is under way; `to` is zero
  };
  Step step = Step::kBegin;

  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.id(at).text(name, limits::kQueueNameBytes).id(to).flag(force).later(step, Step::kBegin);
  }
};

struct HandOver {  // only a node's own program asks for it
  static constexpr Kind kKind{115};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kHandOver;
  using Answer = Bytes;  // a Headway
  enum class Step : std::uint8_t {
    kGo,
    kPress,  // jobs that still run are taken back
    kStay,   // it is given up
  };
  Step step = Step::kGo;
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
  static constexpr Need kNeeds{Feature::kWorkerPauses, "pauses no workers"};
  using Answer = Bytes;  // a Resumed
  struct Resumed {
    std::uint64_t count = 0;  // of pauses

    void fields(auto& f) { f.number(count); }
  };
  NodeId at{};  // who answers
  NodeId worker{};

  NodeId addressee() const { return at; }
  std::string change_text() const { return "resume the paused workers of node " + worker.hex(); }
  void fields(auto& f) { f.id(at).id(worker); }
};

// Which of the jobs that came to an owner from elsewhere it still remembers.
struct FindIds {
  static constexpr Kind kKind{118};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // a Found
  struct Found {
    std::vector<std::size_t> indexes{};  // into `ids`

    void fields(auto& f) { f.numbers(indexes, limits::kIdsInQuestion, limits::kIdsInQuestion - 1); }
  };
  NodeId at{};  // who answers
  std::vector<JobId> ids{};
  bool tombstones = true;  // a job that has moved on counts as well

  NodeId addressee() const { return at; }
  void fields(auto& f) { f.id(at).ids(ids, limits::kIdsInQuestion).flag(tombstones); }
};

}  // namespace headrace::call
