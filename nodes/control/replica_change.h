// ReplicaChange: carries out one change of a replica set. It surveys the hosts, asks for the next
// step, and repeats that until the survey shows the change. So a failover in between does no harm.
//
// headrace/replicas.h describes the operations. Each blocks the caller's thread, which must not be
// the node's loop. Use an object for one operation only, which may be repeated after accept_loss().
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "nodes/control/replica_moves.h"
#include "nodes/control/replica_recovery.h"
#include "nodes/control/replica_survey.h"

namespace headrace::control {

class ReplicaChange final {
 public:
  struct Waiting {
    std::string what{};
    std::uint64_t moved = 0, total = 0;  // While the hosts move their work into the set.
  };
  // Is called after each survey with what the change waits for. The text is empty when a move ends.
  using Progress = std::function<void(const Waiting&)>;

  ReplicaChange(std::weak_ptr<CallTarget> target, Millis timeout, Progress progress = {});

  // Lets remove() and recover() skip the checks of replica_risks.h, and restarts the timeout.
  void accept_loss();

  Result<ReplicaSetInfo> create(const std::string& name, const std::vector<std::string>& hosts,
                                CreateSetOptions options);
  Result<ReplicaSetInfo> add(const std::string& name, const std::string& host, bool wait);
  Result<ReplicaSetInfo> remove(const std::string& name, const std::string& host, bool force);
  Result<ReplicaSetInfo> promote(const std::string& name, const std::string& host);
  Result<ReplicaSetInfo> recover(const std::string& name, const std::string& host);
  // Returns the ID that the set has had.
  Result<NodeId> dissolve(const std::string& name, const std::string& heir);

 private:
  using How = call::ChangeReplicas::How;
  using Host = call::ChangeReplicas::Host;
  // Why the change is not complete yet. With the code kTimeout, the change is making progress. Any
  // other error is returned to the caller if it lasts longer than an election can.
  using Pending = std::optional<Error>;
  // An error ends the change at once, and an empty Pending completes it.
  using Step = Result<Pending>;

  Result<void> look();
  Result<void> look_for(const std::vector<std::string>& nodes);
  Result<void> begin(const std::string& name, const std::vector<std::string>& nodes = {});
  Result<ReplicaSetInfo> repeat(const std::function<Step()>& step);
  Step send(const NodeId& node, How how, std::vector<Host> hosts, const std::string& awaited);
  Step ask_primary(How how, const Host& host, const std::string& awaited);
  Pending until_served();
  Result<ReplicaSetInfo> follow_move(const std::vector<NodeId>& hosts, bool wait);

  Result<std::vector<Host>> founders(const std::vector<std::string>& names, bool force);
  Result<std::string> find_silent_seed(const std::vector<Host>& hosts);
  Step found(const std::vector<Host>& hosts);
  Pending until_replicated(const NodeId& host) const;
  Result<Host> host_to_remove(const std::string& name) const;
  Step ask_to_remove(const Host& host);
  Step leave(const Host& host);
  Step begin_recovery(const std::string& name, RecoveryPlan& plan);

  std::weak_ptr<CallTarget> target_;
  Millis timeout_;
  MonoTime started_;
  Progress progress_;
  ReplicaSurvey survey_;
  MoveWatch move_;
  SurveyedSet set_;               // As of the last survey that found the set.
  std::uint64_t generation_ = 0;  // The generation that a recovery ends.
  bool accepted_ = false;         // A host has accepted the call that begins the change.
  bool accepts_loss_ = false;
};

}  // namespace headrace::control
