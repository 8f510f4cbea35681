// ActiveJobs: the table of dispatched jobs, with their leases and with the places that they hold,
// share or lend. It moves each job through its stages, and keeps the counts that depend on the
// stage. A reference to an ActiveJob lasts until the next add or remove.
#pragma once

#include "core/job/by_number.h"
#include "core/job/dispatch/shared_places.h"
#include "core/job/messages.h"
#include "core/job/owner/tables/leases.h"
#include "core/job/owner/tables/waits.h"
#include "headrace/limits/node.h"

namespace headrace::job {

// The order that tells an active job's consumer to go on, or to stop.
Order order_for(const Now& now, const Job& job);
std::optional<std::uint64_t> time_to_kill(const Now& now, const Job& job);  // See Order::kill_in.

class ActiveJobs final {
 public:
  ActiveJobs(Queues& queues, Dispatcher& dispatcher) : queues_(queues), dispatcher_(dispatcher) {}

  // The first half of each token. It differs for each start of the owner.
  std::uint64_t token_life() const { return token_life_; }
  void set_token_life(std::uint64_t life) { token_life_ = life; }

  const ByNumber<ActiveJob>& all() const { return jobs_; }
  bool contains(std::uint64_t number) const { return jobs_.contains(number); }
  ActiveJob& at(std::uint64_t number) { return jobs_.at(number); }
  Lane& lane_of(std::uint64_t number) { return queues_.lane(at(number).job->lane); }
  ActiveJob* find(std::uint64_t number) {
    const auto entry = jobs_.find(number);
    return entry != jobs_.end() ? &entry.value() : nullptr;
  }
  // Null unless the token is that of the job's current dispatch.
  ActiveJob* find_current(const wire::JobClaim& claim) {
    ActiveJob* active = find(claim.job_number);
    return active != nullptr && active->job->dispatch->token == claim.token ? active : nullptr;
  }
  void prefetch(std::uint64_t number) {  // Into the processor's cache.
    if (const ActiveJob* active = find(number)) active->job->warm();
  }
  // The jobs that have not been sent yet through the matching windows, by ascending number.
  std::vector<std::uint64_t> unsent(const std::function<bool(const Window*)>& matches) const;
  // False while too many bytes of jobs wait for a commit or a read.
  bool has_room() const { return leaving_bytes_ < limits::kLeavingBytes; }
  Leases& leases() { return leases_; }
  Waits& waits() { return waits_; }
  SharedPlaces& shared_places() { return shared_places_; }

  // --- Stages. A job that is added must have its dispatch already.
  ActiveJob& add(const Now& now, JobPtr job, std::uint64_t place, Window& window, WallTime ready);
  ActiveJob& add_detached(const Now& now, const JobPtr& job, std::uint64_t place, MonoTime until);
  void set_recorded(ActiveJob& active);
  void set_sent(ActiveJob& active);
  void detach(const Now& now, ActiveJob& active, MonoTime until);
  // Also clears the job's dispatch. A job that returns to its position closes its shared place.
  ActiveJob remove(std::uint64_t number, bool returns);

  // --- Places. PlaceLender grants loans, and this class ends them.
  // Takes a run's report of the job that it waits for. A zero ID ends the wait.
  void follow_wait(std::uint64_t run, const JobId& awaited);
  void dissolve_places();  // Each job counts for itself from now on. The waits go on.
  // Counts each job for its present queue, after the queues have changed their shapes.
  void follow_queues();

  // --- Orders. The owner repeats a job's order every second, until the dispatch ends.
  void repeat_order(const Now& now, std::uint64_t number);
  void send_orders(Turn& turn);
  MonoTime next_timer() const { return std::min(orders_at_, leases_.next_check()); }

  void invariants() const;

 private:
  void end_stage(ActiveJob& active);
  void leave_waits(std::uint64_t run);
  void end_wait(std::uint64_t run);
  void end_loans(std::uint64_t run);
  void dispatch_invariants(std::uint64_t number, const ActiveJob& active) const;
  void stage_invariants() const;
  void place_invariants() const;

  Queues& queues_;
  Dispatcher& dispatcher_;
  ByNumber<ActiveJob> jobs_;
  Leases leases_{dispatcher_};
  Waits waits_;
  SharedPlaces shared_places_;
  std::uint64_t token_life_ = 0;
  std::size_t leaving_bytes_ = 0;
  std::set<std::uint64_t> ordered_;
  MonoTime orders_at_ = kNever;
};

}  // namespace headrace::job
