// WorkflowRetry: copies the unsuccessful jobs below one parent, which may be at several owners.
//
// It first walks down the tree, and has the owners check each job. Only then does it copy the jobs,
// from the leaves upwards. The parent's owner makes the calls, and copies the top parent
// afterwards.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "core/call/calls.h"

namespace headrace::call {

// The error for a refusal that comes after some jobs may have been copied.
Error interrupted_retry(const Error& why);

class WorkflowRetry final {
 public:
  static constexpr Millis kPause{20};
  struct Request {
    Any call;
    std::function<void(const Result<Answer>&)> use;
  };

  // The retry waits for jobs that are being stopped, but only `until` that time.
  WorkflowRetry(const NodeId& owner, std::uint64_t number, MonoTime until)
      : top_{owner, number, true}, until_(until) {}

  // Call this when all earlier requests have their answers. If there is neither a request nor a
  // result, call it again after kPause.
  std::vector<Request> next(MonoTime now);
  // The run of the copies. Any error but kOutcomeUnknown means that nothing has changed.
  const std::optional<Result<std::uint64_t>>& result() const { return result_; }
  void give_up(const Error& why);

 private:
  enum class Step : std::uint8_t { kBegin, kCheck, kFindParts, kCopy, kAwaitNews };
  struct FailedJob {
    NodeId owner{};
    std::uint64_t number = 0;
    bool has_parts = false;
    std::string queue{};
    JobId parent{};
    std::size_t open_parts = 0;  // The parts that have not been copied yet.
  };

  bool advance(MonoTime now);  // Returns false for a pause.
  void change_level();
  void copy_level(MonoTime now);
  void read_parts(const JobId& parent, std::uint32_t from);
  void find_part(const JobId& parent, const PartOutcome& outcome);

  const FailedJob top_;
  MonoTime until_;
  Step step_ = Step::kBegin;
  std::deque<Request> requests_;
  std::map<JobId, FailedJob> jobs_;  // The top parent has the zero ID here.
  std::vector<JobId> level_;
  std::map<std::pair<NodeId, std::string>, std::uint64_t> room_;  // By owner and queue.
  std::uint64_t run_ = 1;
  bool must_wait_ = false, top_was_stopped_ = false;
  std::optional<Result<std::uint64_t>> result_;
};

}  // namespace headrace::call
