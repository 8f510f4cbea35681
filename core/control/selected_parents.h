// SelectedParents: keeps a change that ends jobs from starting or failing a parent that it also selects.
//
// A parent is decided as soon as its last part has ended. A part may therefore end only after its
// selected ancestors, from the root downwards, or after the part's owner has stored the stop of the
// whole workflow. An ancestor ends just before the page with its part, and not at the start of the
// change, because the owners apply the stop of a root by themselves after a second. The change could
// then no longer count or remove the parts.
//
// An error handler is the parent of the job that it watches, but that job does not name its handler.
// So all selected error handlers end before any job of a workflow.
#pragma once

#include <map>
#include <set>

#include "core/control/page_changer.h"
#include "core/control/workflow_ancestry.h"

namespace headrace::control {

class SelectedParents final {
 public:
  struct Reach {
    std::optional<JobId> whole_workflow;  // Set if the filter selects that workflow by its tag.
    bool has_parents_elsewhere;  // The filter can select a parent at another owner than its parts.
    std::string tag;             // Of the filter.
  };

  // `list` calls note() for all selected jobs. It is called at most once, for the first page with a workflow.
  SelectedParents(CallChannel& ask, PageChanger& changer, JobTally& tally,
                  std::function<Result<void>()> list = {}, Reach reach = {})
      : ask_(ask),
        changer_(changer),
        tally_(tally),
        list_(std::move(list)),
        reach_(std::move(reach)) {}

  void note(const Choice& choice);
  // Ends the selected ancestors of a page's jobs. Then removes from the page the jobs that this class
  // has ended, and refuses the parts whose ancestors are moving or unreachable.
  Result<void> end_before(std::vector<Choice>& page);
  // Returns whether parts were refused since the last call. Later pages try their ancestors again.
  bool take_refusals() {
    looked_up_.clear();
    return !std::exchange(obstacles_, {}).empty();
  }

 private:
  struct Parent {
    JobId id, workflow;
    std::optional<JobId> parent;
    How how;
    WallTime added;  // Tells the job from a tenant's job with the same ID.
    bool is_tried = false;
  };
  struct Workflow {
    std::optional<Parent> root;
    // The parts of a retried copy name the ID of its first copy, which a search does not show.
    std::map<JobId, Parent> originals, copies;
  };
  using Level = std::vector<Parent>;

  Result<void> end_error_handlers(const std::vector<Choice>& page);
  Result<void> end_ancestors(const std::vector<Choice>& page);
  Result<void> find_offline_ancestors(const std::vector<Choice>& page);
  void find_unsearched_parent(const std::vector<Choice>& page);
  bool is_exposed(const Choice& choice) const;
  Level roots_above(const std::vector<Choice>& page);
  std::map<std::size_t, Level> inner_parents_above(const std::vector<Choice>& page);
  Result<void> end_level(const Level& level, const std::vector<Choice>& page);
  Result<void> end_parents(Level parents, const std::vector<Choice>& page);
  Result<std::vector<JobInfo>> look_up(Level& parents, const std::vector<Choice>& page);
  Result<void> send_changes(Level& parents, const std::vector<JobInfo>& jobs);
  void forget(const Parent& parent);

  CallChannel& ask_;
  PageChanger& changer_;
  JobTally& tally_;
  std::function<Result<void>()> list_;
  const Reach reach_;
  std::map<JobId, Workflow> waiting_;  // The selected parents that have not ended, by workflow.
  std::set<JobId> error_handlers_;     // Those in `waiting_` that have not been tried.
  WorkflowAncestry ancestry_{ask_};
  std::set<JobId> ended_;
  std::set<JobId> looked_up_;  // By find_offline_ancestors(), since the last take_refusals().
  std::set<JobId> located_;    // By find_unsearched_parent().
  std::map<JobId, std::string> obstacles_;  // Why the parts of a workflow are refused.
  MonoTime waits_until_ = kNever;           // For moving parents, in the whole change.
};

}  // namespace headrace::control
