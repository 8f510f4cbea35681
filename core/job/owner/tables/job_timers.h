// JobTimers: the jobs that wait for a time, and the deadlines of jobs that expire.
//
// A time that the caller named is on the wall clock, and the end of a pause is on the store's
// clock. When its time has come, a job joins its lane, and nothing is written for that. Jobs join
// in the order of their times, even if very many are due at once and the owner lags behind.
#pragma once

#include "core/job/owner/tables/job_storage.h"
#include "core/job/queues/delayed_set.h"
#include "core/job/queues/read_ahead.h"

namespace headrace::job {

class JobTimers final {
 public:
  JobTimers(JobStorage& storage, Queues& queues, ReadAhead& cache, std::size_t most_timers)
      : storage_(storage), queues_(queues), cache_(cache), most_timers_(most_timers) {}

  // `stored`: the job can be read back from the store, so it needs no timer until it is nearly due.
  void delay(const Now& now, const Standing& job, bool stored);
  // Pauses a job that cannot be read just now. Only the jobs of its order wait for it.
  void set_aside(const Now& now, std::uint64_t number, Lane& lane, Millis pause);
  // Sets a job aside that FactTable::holds_back(), until one of the next two calls.
  void hold_back(const Now& now, std::uint64_t number, Lane& lane);
  void release(Turn& turn, std::uint64_t number);
  void release_all(Turn& turn);
  // Puts a new job into its lane. A job of an order first waits for the overdue jobs.
  void enqueue(const Now& now, const Standing& job, Lane& lane);
  bool cancel(const Standing& job);  // False if the job had no timer.
  // Gives the job the lane `to`, and moves its timer there. False if the job has no timer.
  bool set_lane(const Now& now, Job& job, Lane& to);
  // Makes a delayed job due, as if its time had come. The caller must write the job.
  void end_delay(const Now& now, Job& job);
  // Whether the job waits for a timer that its record does not show.
  bool is_set_aside(std::uint64_t number) const { return aside_.contains(number); }

  // These two do nothing for a job that does not expire.
  void watch_expiry(const Now& now, const Standing& job, bool stored);
  void cancel_expiry(const Standing& job);

  // Wakes due jobs, reports expired jobs, and reads parked jobs that are nearly due.
  void tick(Turn& turn, const std::function<void(std::uint64_t number)>& on_expired);
  MonoTime next_timer(const Now& now) const {
    return std::min(
        {next_wake(by_wall_, now), next_wake(by_store_clock_, now), next_wake(expiring_, now)});
  }
  std::size_t timers() const { return by_wall_.timers() + by_store_clock_.timers(); }
  std::size_t delayed_jobs() const { return by_wall_.size() + by_store_clock_.size(); }

  void invariants() const;

 private:
  Micros time_of(const DelayedSet& set, const Now& now) const;
  std::pair<DelayedSet&, Micros> timer_of(const Standing& job);
  void hold_until(const Now& now, const DelayedSet::Entry& timer);
  const DelayedSet* most_overdue(const Now& now) const;
  bool may_read() const;
  void wake(Turn& turn, const DelayedSet::Entry& due);
  void unpark(const Now& now, DelayedSet& set);
  MonoTime next_wake(const DelayedSet& set, const Now& now) const;

  JobStorage& storage_;
  Queues& queues_;
  ReadAhead& cache_;
  const std::size_t most_timers_;  // For each of the three sets.
  DelayedSet by_wall_{most_timers_}, by_store_clock_{most_timers_}, expiring_{most_timers_};
  std::map<std::uint64_t, DelayedSet::Entry> aside_;
  std::set<std::uint64_t> held_back_;
};

}  // namespace headrace::job
