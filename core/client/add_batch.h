// AddBatch: a client's newest single adds, which are about to be joined into one call
// (core/call/joined_adds.h).
//
// Adds gather only until the next tick, so a single add waits for no other add. While many adds are
// unanswered, the batch may fill up for a moment longer.
#pragma once

#include <vector>

#include "core/call/joined_adds.h"
#include "core/client/open_call.h"

namespace headrace::client {

class AddBatch final {
 public:
  static bool is_joinable(const Request& request);
  // Whether a joinable request may share a call with the adds of this batch.
  bool accepts(const Request& request) const;
  // `unanswered` is CallTable::joined_jobs().
  void push(MonoTime now, Request&& request, std::size_t bytes, std::size_t unanswered);
  // Returns the call and empties the batch.
  OpenCall take();

  bool is_due(MonoTime now, std::size_t unanswered) const;
  MonoTime send_at() const { return empty() ? kNever : send_at_; }
  bool empty() const { return jobs_.empty(); }
  bool full() const { return jobs_.full(); }
  std::size_t size() const { return jobs_.size(); }
  std::size_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t kMostJobs = 128;

  call::AddJoiner jobs_{kMostJobs};
  std::vector<Request::Done> adders_;
  std::size_t bytes_ = 0;
  MonoTime first_deadline_{}, send_at_{};
  Deadline last_deadline_;
};

}  // namespace headrace::client
