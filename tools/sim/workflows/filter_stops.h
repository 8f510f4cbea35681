// FilterStops: programs that stop the jobs of a workflow by a filter, with the code of core/control.
//
// During some calls, the cluster queue moves away from each owner just before that owner is searched.
// Two checks apply to a call that reports no error, no refusal and no offline owner:
//
// kFiltersReach: each job that was unfinished before the call and matches its filter has finished or
// is stopping when the call returns.
// kParentsSpared: such a job never runs or fails if it still waited when the call stopped its part.
#pragma once

#include <list>

#include "tools/sim/clients/virtual_channel.h"
#include "tools/sim/workflows/workflow_ledger.h"

namespace headrace::sim {

class FilterStops final {
 public:
  // The arguments must outlive this object.
  FilterStops(const Surroundings& world, const std::vector<std::unique_ptr<Machine>>& machines,
              const WorkflowPlans& plans, WorkflowLedger& ledger, Counts& seen)
      : world_(world), machines_(machines), plans_(plans), ledger_(ledger), seen_(seen) {}

  void plan(Tag root, MonoTime added);  // Call it before the workflow is added.
  bool is_idle() const;
  void finish();  // Call it once all workflows have finished.

 private:
  struct Stop {
    Stop(EventQueue& events, Machine& machine) : channel(events, machine) {}

    std::map<Tag, JobId> selected;  // The unfinished copies that matched at the start.
    std::set<Tag> exposed;          // Those that waited when a stop of their part was sent.
    unsigned evasions = 0;          // The number of further searches that the queue evades.
    NodeId searched_last{};
    VirtualChannel channel;
  };

  void begin(Tag root);
  void run(Stop& stop, const JobId& root, const JobFilter& filter);
  Result<Answer> intercept(Stop& stop, call::Any call);
  void evade(Stop& stop, const NodeId& owner);
  void note_exposed_parents(Stop& stop, const call::ChangeJobs& call);
  std::vector<StoredCopy> copies_of(const Stop& stop, Tag tag) const;

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const WorkflowPlans& plans_;
  WorkflowLedger& ledger_;
  Counts& seen_;
  std::list<Stop> stops_;
};

}  // namespace headrace::sim
