// Leases: the deadlines by which consumers must show that they still hold their jobs.
//
// The jobs in a window share one lease, which each window state, report or completion renews. A
// detached job has a deadline of its own. ConsumerMonitor::check_leases acts on expired leases.
// A dispatch has *lapsed* if its job was requeued although its consumer may still run the job.
#pragma once

#include "core/job/dispatch/dispatcher.h"

namespace headrace::job {

// One dispatched job. docs/internals/jobs.md draws the stages.
struct ActiveJob {
  enum class Stage : std::uint8_t {
    kLeaving,   // The job waits for the commit of its dispatch, or for the read of its payload.
    kRecorded,  // The dispatch is committed, and the job waits for credit.
    kSent,
    kDetached,  // The job is in no window. It was found at the start, or its consumer is lost.
  };

  JobPtr job;
  std::uint64_t place = 0;  // The position in its lane, to which a requeued job returns.
  Stage stage = Stage::kLeaving;
  Window* window = nullptr;
  std::size_t bytes = 0;
  Share* share = nullptr;
  WallTime ready{};     // When the job became due.
  wire::ItemId item{};  // Set when the job is sent.
  bool may_run = false;
  bool is_remote = false;  // See ConsumerAdvert. The value outlasts the window.
  bool early = false;      // The job has left, but the store may still show it as waiting.
  MonoTime heard{};        // Of a detached job: the time of its consumer's last message.
  std::uint64_t notes_serial = 0;
  MonoTime purged_until{};      // The job is dropped if it is handed back before this time.
  std::uint8_t urgency = 0;     // Its priority or, after aging, that of the jobs which it passes.
  bool revoked = false;         // The consumer must end the run, and the lease is not renewed.
  bool will_be_killed = false;  // The consumer has announced a kill, so its loss is no crash.
  Millis exceeded_limit{};      // If this is set, that loss is a failed attempt.
  std::uint64_t shared_place = 0;  // An ID in SharedPlaces, or 0.
};

class Leases final {
 public:
  explicit Leases(Dispatcher& dispatcher) : dispatcher_(dispatcher) {}

  // Call this just before a job is sent through the window.
  static void begin(const Now& now, Window& window, Millis lease) {
    if (window.sender.flights() == 0) {
      window.heard = now.mono;
      window.lease = {};
    }
    window.lease = std::max(window.lease, lease);
  }
  void renew(const Now& now, Window& window);
  // Renews the lease of the job's window, or the job's own lease if the job is detached.
  void renew(const Now& now, ActiveJob& active);
  // Moves all deadlines, because the owner's loop has stood still.
  void postpone(Nanos duration);

  // --- Detached jobs.
  void set_deadline(const Job& job, MonoTime until);
  void extend_deadline(const Job& job, MonoTime at_least);
  void end_deadline(const Job& job) { deadlines_.erase({job.dispatch->consumer, job.number}); }
  bool has_deadline(const Job& job) const {
    return deadlines_.contains({job.dispatch->consumer, job.number});
  }
  std::size_t detached_count() const { return deadlines_.size(); }
  std::vector<std::uint64_t> detached() const;
  std::vector<std::uint64_t> detached_at(const NodeId& node) const;

  // --- The timer. A check clears the timer, and then sets it for each lease that goes on.
  MonoTime next_check() const { return next_check_; }
  void begin_check() { next_check_ = kNever; }
  void check_by(MonoTime time) { next_check_ = std::min(next_check_, time); }
  std::vector<std::uint64_t> check_deadlines(const Now& now);  // Returns the expired jobs.

  // --- Lapsed dispatches. The dispatch itself is in ExtendedState::lapsed.
  bool has_lapsed() const { return !lapsed_.empty(); }
  void remember_lapsed(const JobPtr& job) { lapsed_[job->number] = job; }
  void forget_lapsed(std::uint64_t number) { lapsed_.erase(number); }
  void forget_lapsed(const NodeId& node, Incarnation below);
  std::vector<wire::JobClaim> lapsed_at(const NodeId& node) const;
  // Removes and returns the job. Returns null unless the node and the token match.
  JobPtr take_lapsed(const NodeId& node, const wire::JobClaim& claim);

  void invariants() const;

 private:
  Dispatcher& dispatcher_;
  std::map<std::pair<NodeId, std::uint64_t>, MonoTime> deadlines_;  // By consumer and job.
  MonoTime next_check_ = kNever;
  std::map<std::uint64_t, JobPtr> lapsed_;
};

}  // namespace headrace::job
