// ResultStager: writes a large result one piece in each turn, and then passes its completion on.
// Until then the job is still running, and its consumer keeps the result. One thread.
#pragma once

#include <list>

#include "core/job/owner/staging/write_pacer.h"
#include "core/job/owner/workers/completions.h"

namespace headrace::job {

class ResultStager final {
 public:
  ResultStager(StagedRows& staged, WritePacer& pacer, ActiveJobs& active, Completions& completions)
      : staged_(staged), pacer_(pacer), active_(active), completions_(completions) {}

  // `done.result` is a view of `result`. Returns false if the caller must pass the completion on.
  bool take(const Now& now, const NodeId& from, const wire::JobDone& done, Bytes& result);
  bool has_result_of(const wire::Token& dispatch) const;
  void end_turn(Turn& turn);
  MonoTime next_timer() const {
    return held_.empty() ? kNever : pacer_.next_timer(held_.front().since);
  }
  void invariants() const;  // See core/base/invariant.h.

 private:
  struct Held {
    NodeId from;
    wire::JobDone done;
    Bytes notes;
    StagedResult result;
    MonoTime since;
  };

  bool is_current(const NodeId& from, const wire::JobDone& done);

  StagedRows& staged_;
  WritePacer& pacer_;
  ActiveJobs& active_;
  Completions& completions_;
  std::list<Held> held_;
};

}  // namespace headrace::job
