// Lookups: reads single jobs from the store, for calls, repeated adds or completions, and timers.
//
// One read of bounded size is in progress at a time, and serves many questions. Answers come in the
// order of the questions, and see all earlier writes. One thread. Nothing blocks.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "core/job_store/info.h"
#include "core/job_store/segment_index.h"
#include "core/turn/turn.h"

namespace headrace::job {

class Lookups final {
 public:
  enum class Depth : std::uint8_t { kStanding, kContents, kInfo };
  struct Question {
    Depth depth = Depth::kStanding;
    std::uint64_t number = 0;   // 0 if unknown.
    std::optional<JobId> id{};  // From kContents on: find the job that has this ID.
    bool payload = false;       // From kContents on: also read the payload, if it exists.
    std::uint64_t result_bytes = UINT64_MAX;  // For kInfo: a larger result is left out.
    std::function<bool()> wanted{};           // If it returns false, nothing is read or found.
  };
  struct Found {
    JobPtr job;                       // Null if there is no such job.
    std::unique_ptr<JobInfo> info{};  // Set for kInfo, unless the job was purged.
  };
  // Gets kStore if the read has failed twice.
  using Done = std::function<void(Turn&, Result<Found>)>;

  explicit Lookups(const SegmentIndex& segments) : segments_(segments) {}

  void ask(Question question, Done done);
  std::size_t waiting() const { return asked_.size(); }
  // Call once a turn, after the turn's rows are written.
  void end_turn(Turn& turn, const ViewContext& from);

 private:
  const SegmentIndex& segments_;
  std::deque<std::pair<Question, Done>> asked_;
  std::size_t settled_ = 0;       // For this many of the first, a read has awaited the commits.
  std::size_t untold_bytes_ = 0;  // The size of the answers that may be waiting for a sync.
  bool reading_ = false;
};

}  // namespace headrace::job
