// PartReader: reads the outcomes of a job's parts from the job's owner node. Get one from
// RunningJob::part_reader() or JobControl::part_reader(). See docs/reference/workflows.md.
//
// A small value that any thread may use, also after the handler has returned. Each read blocks, and
// is repeated until `timeout` while the owner node is offline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "headrace/error.h"
#include "headrace/workflow.h"

namespace headrace {

class CallTarget;
class Deadline;
class PartReader;

namespace control {  // This namespace is internal.
Result<PartPage> read_parts(const PartReader& reader, std::size_t from, Deadline deadline);
}  // namespace control

class PartReader {
 public:
  // The job's place at its owner node. `complete` says that all parts are known to have finished.
  struct Parent {
    NodeId owner{};
    std::uint64_t number = 0;
    std::size_t parts = 0;
    bool complete = false;
  };
  PartReader(std::weak_ptr<CallTarget> target, const Parent& parent)
      : target_(std::move(target)), parent_(parent) {}

  std::size_t size() const { return parent_.parts; }  // 0 if the job has no parts.

  // Returns about 1 MiB of outcomes, from the part at index `from` on. A handler's pages leave out
  // no part. kNotFound: the job has succeeded, was retried or removed, or has moved to another node.
  Result<PartPage> page(std::size_t from = 0, Millis timeout = Millis{30000}) const;
  // Returns the outcomes of all pages. `timeout` applies to each page.
  Result<std::vector<JobPart>> all(Millis timeout = Millis{30000}) const;

 private:
  friend Result<PartPage> control::read_parts(const PartReader& reader, std::size_t from,
                                              Deadline deadline);

  std::weak_ptr<CallTarget> target_;
  Parent parent_;
};

}  // namespace headrace
