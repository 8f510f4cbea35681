// Storage: the store of a node from one opening to its end, with the threads that work on it.
// It is either a LocalStorage, or the replicated store of a replica set (nodes/replica).
//
// Owned by the loop, which also makes and ends it. Opening and ending block on the disk. The
// reports come on other threads; after the destructor none comes any more.
#pragma once

#include <vector>

#include "core/base/metric_list.h"
#include "core/store/store.h"
#include "nodes/storage/commit_thread.h"
#include "nodes/storage/read_thread.h"

namespace headrace::runtime {

class Storage {
 public:
  struct Reports {
    CommitThread::Report committed;
    ReadThread::Done read;
    ReadThread::Failed failed;  // nothing can be read
  };

  virtual ~Storage() = default;

  // Once, when the reports can be taken. Until then the store may be written directly.
  virtual Result<void> start(Reports reports) = 0;

  virtual Store& store() = 0;
  virtual void metrics(MetricList& out) const = 0;
  virtual void submit(std::vector<Commit> commits) = 0;
  virtual ReadThread& reads() = 0;
  virtual ReadThread& searches() = 0;  // what takes long, so that no job waits for it
};

}  // namespace headrace::runtime
