// WaitAuditor: finds the parents whose parts no owner has, and the outcomes whose parent no owner
// has. Both happen when a disk is lost. Outcomes also lose their parent if a workflow is removed.
// If no owner has a parent, the auditor releases its kept parts and stops its held-back parts.
//
// A round asks all other owners about some wait keys, and counts only if all of them answer. Jobs
// and outcomes may be moving, so one round proves nothing.
//
// Owned by the WorkflowService. One thread. It has no timer while no key is in doubt.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/engine/workflow/other_owners.h"
#include "core/job/owner/tables/workflow_table.h"

namespace headrace {

class WaitAuditor final {
 public:
  static constexpr Millis kRoundEvery{5'000};
  static constexpr unsigned kRoundsUntilStuck = 3;
  // Unclaimed outcomes are erased when they are this old, and all owners have denied having their
  // parent for kDeniedFor. Only a parent that is restored from a backup could still need them.
  static constexpr Millis kUnclaimedKeptFor = std::chrono::hours{24};
  static constexpr Millis kDeniedFor = std::chrono::minutes{10};

  // The arguments must outlive the auditor.
  WaitAuditor(Turn& turn, job::WorkflowTable& table, OtherOwners& owners, const OwnerCalls& calls)
      : turn_(turn), table_(table), owners_(owners), calls_(calls) {}

  void end_turn();
  MonoTime next_timer() const { return next_round_; }
  std::uint64_t erased_outcomes() const { return erased_outcomes_; }

 private:
  struct Round {
    std::vector<JobId> keys{};
    std::vector<std::uint64_t> versions{};
    std::vector<call::FindWaits::Holding> elsewhere{};  // Summed over the owners.
    bool complete = true;
  };
  struct Suspicion {
    std::uint64_t version = 0;
    unsigned rounds = 0;
    MonoTime since{};
  };

  std::shared_ptr<Round> choose_keys();
  void end_round(const Round& round);
  void judge(const JobId& key, const call::FindWaits::Holding& elsewhere);

  Turn& turn_;
  job::WorkflowTable& table_;
  OtherOwners& owners_;
  const OwnerCalls calls_;
  MonoTime next_round_ = kNever;
  CallSeries questions_;
  JobId last_key_{};
  std::map<JobId, Suspicion> suspicions_;
  std::uint64_t erased_outcomes_ = 0;
};

}  // namespace headrace
