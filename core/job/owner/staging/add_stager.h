// AddStager: does most of the work of a large add in short slices, one in each turn.
//
// The first slices find the jobs that are like the job before them. The next slices write all
// contents and payloads, under numbers somewhat ahead of the store's counter. Other adds go on with
// lower numbers meanwhile. JobAdmission then checks and creates all jobs in one turn, as for any
// add. If the staged rows no longer fit, that turn writes the whole add again.
//
// Adds are staged one after another. One thread.
#pragma once

#include <list>

#include "core/job/owner/lifecycle/add_request.h"
#include "core/job/owner/lifecycle/workflow_linker.h"
#include "core/job/owner/owner_options.h"
#include "core/job/owner/staging/write_pacer.h"
#include "core/job/owner/tables/job_storage.h"

namespace headrace::job {

class AddStager final {
 public:
  AddStager(JobStorage& storage, Queues& queues, WritePacer& pacer, const OwnerOptions& options)
      : storage_(storage), queues_(queues), pacer_(pacer), slice_jobs_(options.slice_jobs) {}

  struct Steps {
    // Whether the add would create all its jobs now. If not, nothing is written.
    std::function<bool(const Now&)> check;
    // Must admit the add or look up its IDs again. The rows are erased unless land() succeeds.
    std::function<void(Turn&, bool lost_an_id)> end;
  };

  bool is_large(const AddRequest& add) const;
  // The lookups of the IDs must have ended in this turn. `add` must stay until Steps::end.
  void begin(AddRequest& add, Steps steps);
  // Call when `add` is sure to be accepted. If its rows are used, returns the time of its jobs, and
  // the journal writes only standings until end_landing().
  std::optional<WallTime> land(Turn& turn, const AddRequest& add);
  void end_landing() { storage_.journal().staged().landing = nullptr; }

  bool is_idle() const { return stages_.empty(); }
  void end_turn(Turn& turn);
  MonoTime next_timer() const;
  void invariants() const;  // See core/base/invariant.h.

 private:
  struct Stage {
    Stage(AddRequest& its_add, Steps its_steps) : add(its_add), steps(std::move(its_steps)) {}

    AddRequest& add;
    Steps steps;
    StagedAdd rows{};
    ContentsWriter contents{&rows.undo};
    std::size_t leader = 0;     // The last planned job that is unlike the job before it.
    Numbering numbers{};        // A copy that runs ahead of the store's counter.
    std::uint64_t counter = 0;  // The store's counter when the writing began.
    WallTime began{};
    std::optional<WorkflowLinker> linker{};
    std::vector<Job> roots{};  // Of workflows.
    std::size_t written = 0;   // The jobs whose contents are written.
    std::uint64_t last = 0;    // The number of the last of these jobs.
    unsigned pieces = 0;       // The pieces of that job's payload that are left.

    bool is_written() const { return written == add.jobs.size() && pieces == 0; }
  };

  void plan(Turn& turn, Stage& stage);
  void choose_numbers(const Now& now, Stage& stage);
  void write_slice(Turn& turn, Stage& stage) const;
  static std::size_t write_contents(Turn& turn, Stage& stage);
  void end(Turn& turn);

  JobStorage& storage_;
  Queues& queues_;
  WritePacer& pacer_;
  const std::size_t slice_jobs_;
  std::list<Stage> stages_;
  std::uint64_t extra_gap_ = 0;  // Follows how many numbers other adds take during a stage.
};

}  // namespace headrace::job
