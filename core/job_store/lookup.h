// Lookups: single jobs, read from the store for whoever asks: a call, a repeated add or completion, a timer.
//
// One read is under way at a time, for many questions and bounded in bytes; answers come in the order of the
// questions, and see all that was written before these. One thread; nothing blocks.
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
    std::uint64_t number = 0;   // 0: not known
    std::optional<JobId> id{};  // from kContents on: whichever job has it
    bool payload = false;       // likewise: that too, if it is there
  };
  struct Found {
    JobPtr job;                       // null: there is none
    std::unique_ptr<JobInfo> info{};  // with kInfo, unless it was purged
  };
  // kStore if it failed twice.
  using Done = std::function<void(Turn&, Result<Found>)>;

  explicit Lookups(const SegmentIndex& segments) : segments_(segments) {}

  void ask(Question question, Done done);
  std::size_t waiting() const { return asked_.size(); }
  // Once a turn, when its rows are written.
  void end_turn(Turn& turn, const ViewContext& from);

 private:
  const SegmentIndex& segments_;
  std::deque<std::pair<Question, Done>> asked_;
  std::size_t settled_ = 0;       // of these, the first ones, for whose commits a read has waited
  std::size_t untold_bytes_ = 0;  // of answers, which may wait for a sync
  bool reading_ = false;
};

}  // namespace headrace::job
