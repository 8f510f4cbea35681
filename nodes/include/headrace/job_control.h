// JobControl: looks at jobs and changes them, for a node as for a client. By its id a job is reached at whichever owner
// has it. A filter is for the node's own owner, or with `everywhere` for all: those that are away, or don't answer, are
// named then, and are no error.
//
// Threads and failures as in headrace/node.h; `timeout` is for each answer, of which a call may need many. A change is on
// disk when its call returns. After kOutcomeUnknown, stop and retry can be called again without harm.
#pragma once

#include <memory>

#include "headrace/job.h"

namespace headrace {

class CallTarget;

class JobControl {
 public:
  explicit JobControl(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // kNotFound: there is no such job, or it has succeeded and given its payload up.
  Result<Bytes> payload(JobId id, Millis timeout = Millis{30000}) const;
  // In the order in which they were added. The pages of one search tell no job twice, and miss none that fits all the
  // while.
  Result<JobPage> search(const JobFilter& filter, Millis timeout = Millis{30000}) const;
  Result<JobTally> count(const JobFilter& filter, Millis timeout = Millis{30000}) const;

  // It ends STOPPED: at once if it waits, else when its handler, which is told to, has returned. False: it had ended
  // otherwise.
  Result<bool> stop(JobId id, Millis timeout = Millis{30000});
  // One that has not ended ends DROPPED, likewise. One that has leaves the history.
  Result<void> remove(JobId id, Millis timeout = Millis{30000});
  // A new job like one that has ended; each has one such successor at most. kInvalid: it has not ended, or its payload
  // is gone.
  Result<JobId> retry(JobId id, Millis timeout = Millis{30000});

  // All that the filter finds of those that were there at the call, whatever its `limit`. Without a state in it,
  // retry_all() takes those that were GIVEN_UP.
  Result<JobTally> stop_all(const JobFilter& filter, Millis timeout = Millis{30000});
  Result<JobTally> remove_all(const JobFilter& filter, Millis timeout = Millis{30000});
  Result<JobTally> retry_all(const JobFilter& filter, Millis timeout = Millis{30000});

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
