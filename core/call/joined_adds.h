// Joins consecutive adds of single jobs into one call, so that they share the cost of a call.
//
// The owner accepts or refuses each job of a joined call by itself (AddJobs::joined).
#pragma once

#include <cstddef>
#include <vector>

#include "core/call/calls.h"

namespace headrace::call {

class AddJoiner final {
 public:
  // `most` is the number of jobs in a full call, up to limits::kJoinedAdds.
  explicit AddJoiner(std::size_t most) : most_(most) {}

  bool empty() const { return jobs_.empty(); }
  bool full() const { return jobs_.size() == most_; }
  std::size_t most() const { return most_; }
  std::size_t size() const { return jobs_.size(); }
  // Whether the job may share a call with the jobs that were pushed. True for the first job.
  bool takes(const NewJob& job) const;
  void push(NewJob&& job);
  // Returns the call and empties the joiner. A single job makes an ordinary call.
  AddJobs take();

 private:
  // A joined call must fit into one message.
  static constexpr std::size_t kMostBytes = 1 << 20;

  std::size_t most_;
  std::vector<NewJob> jobs_;
  std::size_t bytes_ = 0;
};

// Null unless `call` is a joined add.
AddJobs* joined_add(Any& call);
// Moves one job out of a joined call, into a call of its own.
AddJobs single_add(AddJobs& joined, std::size_t index);
// The answer that one job of a joined call would have got in a call of its own.
Result<Answer> single_answer(const Result<Answer>& joined, std::size_t index);

}  // namespace headrace::call
