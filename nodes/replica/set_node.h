// SetNode: runs the set's node while its host holds the lease, and carries out a dissolution.
//
// Only the host's loop calls it. The node opens and ends on hr-replica.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/replica/dissolution.h"
#include "headrace/node.h"
#include "nodes/replica/leadership_period.h"
#include "nodes/replica/node_probes.h"
#include "nodes/replica/shared.h"

namespace headrace::hosting {

class SetNode final {
 public:
  explicit SetNode(Shared& shared) : shared_(shared) {}

  bool is_open() const { return stage_ == Stage::kOpen && !dissolution_.has_retired(); }

  // Call it before the Replica's turn ends. Proposes the node's commits, and acts on task outcomes.
  void before_turn(const Now& now, replica::Replica& replica);
  // Call it after the Replica's turn. Returns the reason if the node has found the replica damaged.
  std::optional<std::string> after_turn(const replica::Replica& replica, Store& store,
                                        bool may_open);
  // Fences the node at once, and queues its end.
  void end();

 private:
  enum class Stage : std::uint8_t { kClosed, kOpening, kOpenFailed, kOpen };
  // The result of a task on hr-replica.
  struct Outcome {
    enum class Kind : std::uint8_t { kOpened, kOpenFailed, kHandOverFailed, kRetired } kind;
    std::string why{};
  };
  using Slot = std::optional<Node>;

  void open(const replica::Config& config, Store& store);
  void hand_over(const NodeId& heir);  // `heir` is the successor node.
  void run(std::function<Outcome(Slot&)> task);
  void on_outcome(const Outcome& outcome);
  NodeOptions options_for(const replica::Config& config) const;
  runtime::InternalOptions internal_options_for(const replica::Config& config) const;

  Shared& shared_;
  const std::shared_ptr<NodeProbes> probes_ = std::make_shared<NodeProbes>();
  std::shared_ptr<LeadershipPeriod> leadership_;
  std::shared_ptr<Slot> slot_;  // Only hr-replica looks inside.
  Stage stage_ = Stage::kClosed;
  replica::Dissolution dissolution_;
  std::string last_open_error_;  // Logged once, because the only host of a set retries each second.
};

}  // namespace headrace::hosting
