// SharedPlaces: the places (slots of a queue's `concurrency`) in which several jobs are lined up.
//
// A place that holds one job at a time is idle for a sync and a round trip after each job. So the
// owner sends a consumer of quick jobs several jobs for the same place, and the consumer runs them
// one at a time (handed_runs.h). The place is free when all of its jobs have ended.
//
// This class counts the further jobs of each place in Queue::sharers, in memory only. After a
// restart each job takes a place of its own, which can only delay other jobs. One thread.
#pragma once

#include <cstdint>
#include <map>

#include "core/job/dispatch/dispatcher.h"

namespace headrace::job {

class SharedPlaces final {
 public:
  struct Place {
    Queue* queue = nullptr;  // Null: each job of the place counts by itself.
    WindowKey window{};
    MonoTime open_until{};  // Further jobs may join until then.
    std::uint64_t jobs = 1;
  };

  // `id` is the number in the token of the place's first job.
  void open(std::uint64_t id, const Window& window, MonoTime until) {
    places_.emplace(id, Place{window.queue, window.key, until});
  }
  void join(std::uint64_t id) {
    Place& place = places_.at(id);
    ++place.jobs;
    ++place.queue->sharers;
  }
  void leave(std::uint64_t id) {
    const auto at = places_.find(id);
    if (--at->second.jobs == 0) {
      places_.erase(at);
    } else if (at->second.queue != nullptr) {
      --at->second.queue->sharers;
    }
  }
  void close(std::uint64_t id) { places_.at(id).open_until = MonoTime::min(); }
  // Closes all places and counts each job by itself, because jobs may change their queues.
  void dissolve() {
    for (auto& [id, place] : places_) {
      if (place.queue != nullptr) place.queue->sharers -= place.jobs - 1;
      place.queue = nullptr;
      place.open_until = MonoTime::min();
    }
  }

  bool has_several_jobs(std::uint64_t id) const { return id != 0 && places_.at(id).jobs > 1; }
  const std::map<std::uint64_t, Place>& all() const { return places_; }

 private:
  std::map<std::uint64_t, Place> places_;
};

}  // namespace headrace::job
