// OutcomeCourier: takes the outcomes of parts to the owner that has their parent.
//
// Jobs move between owners by themselves, and outcomes follow their parent. This one rule covers
// cluster queues, moves, hand-overs and replica sets. The courier asks each other owner which of
// the unclaimed wait keys it has a parent for, sends it those outcomes once they are synced here,
// and erases them once they are synced there.
//
// Owned by the WorkflowService. One thread. One exchange at a time with each owner, so a silent
// owner does not delay the others.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/engine/workflow/fact_spreader.h"
#include "core/job/owner/tables/workflow_table.h"

namespace headrace {

class OutcomeCourier final {
 public:
  // The arguments must outlive the courier.
  OutcomeCourier(Turn& turn, job::WorkflowTable& table, FactSpreader& facts, OtherOwners& owners,
                 const OwnerCalls& calls)
      : turn_(turn), table_(table), facts_(facts), owners_(owners), calls_(calls) {}

  // A `successor` that is not zero gets all unclaimed outcomes, because this node is leaving.
  void end_turn(const NodeId& successor);
  MonoTime next_timer() const { return next_timer_; }
  // Whether every online owner has been asked in vain since the last change of the outcomes.
  bool is_idle() const;

 private:
  struct Exchange {
    CallSeries calls{};      // Its due time is the end of the last exchange.
    JobId last_key{};        // The next question begins after this key.
    std::uint64_t news = 0;  // WorkflowTable::unclaimed_news() when the pass over all keys began.
    Millis pause{};          // Zero unless the last pass has delivered nothing.
  };
  struct Shipment {
    JobId key{};
    std::uint64_t arrival = 0;  // As in WorkflowTable::Entry.
    std::vector<std::uint32_t> indexes{};
    std::vector<PartOutcome::Rank> ranks{};
  };
  using Shipments = std::shared_ptr<std::vector<Shipment>>;

  MonoTime due(const Exchange& exchange) const;
  void begin(const NodeId& owner, bool takes_all);
  Shipments choose(const std::vector<JobId>& keys) const;
  void send(const NodeId& owner, const Shipments& shipments);
  void put(const NodeId& owner, const Shipments& shipments, Bytes rows);
  void erase(const std::vector<Shipment>& delivered);
  void end(const NodeId& owner, bool delivered);

  Turn& turn_;
  job::WorkflowTable& table_;
  FactSpreader& facts_;
  OtherOwners& owners_;
  const OwnerCalls calls_;
  std::map<NodeId, Exchange> exchanges_;
  MonoTime next_timer_ = kNever;
  std::uint64_t seen_news_ = 0;
};

}  // namespace headrace
