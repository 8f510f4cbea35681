// AtomicWriter: the rules by which jobs, durable events and schedule marks are stored atomically.
//
// A large turn is written as several commits, and the process may die between two of them. Three
// rules still keep a group of rows atomic:
//
// 1. The owner's journal writes every group that has a job or a mark. The owner asks for the other
//    rows once it is sure to accept the jobs. If those rows are refused, the jobs are refused too.
// 2. The relay appends events to its streams at once, but these rows count only once the relay has
//    sealed them. The seal is the part that goes into the group. Events that come alone are sealed
//    at the end of the relay's turn.
// 3. The owner ends its turn first, so that its journal has written the groups. Only then do the
//    relay, JobTransfer and the scheduler write rows that would outdate the ones in a group.
//
// Owned by the StoreEngine. One thread.
#pragma once

#include "core/engine/job_transfer.h"
#include "core/job/owner/job_owner.h"
#include "core/outbox/relay.h"
#include "core/schedule/scheduler.h"

namespace headrace {

class AtomicWriter final {
 public:
  // The caller may be answered once this turn's batch has reached `level`.
  using Done = std::function<void(Result<Committed> committed, Level level)>;

  // The arguments must outlive the writer. From now on, the events that a handler publishes with
  // its result are stored with the job's outcome. A schedule that has no credential gives
  // `credential` to its jobs.
  AtomicWriter(Turn& turn, job::JobOwner& owner, outbox::Relay& relay, std::string_view credential);

  // Stores a transaction. `level` applies only if it has no jobs. `done` is called now, or in a
  // later turn if the jobs, or the caller's earlier adds, must be looked up or staged first.
  // For `holder`, see Relay::publish().
  void commit(Items items, Level level, bool look_up, const job::Origin& from,
              std::string_view holder, Done done);
  // Stores the job or the event of a schedule together with the schedule's mark (last-fired time).
  // If the relay refuses the event, the mark is still stored, so that the firing is not repeated.
  void fire(schedule::FiringOutput made, bool look_up, const schedule::Port::Beside& mark,
            const schedule::Port::Done& done);
  // Stores rows that must not overtake the groups above.
  void write(const WriteBatch& rows) { owner_.write(turn_, rows); }

  void end_turn(JobTransfer& job_transfer, schedule::Scheduler& scheduler);

 private:
  Result<Committed> publish(const std::vector<BytesView>& events, outbox::Relay::Source source,
                            Level level, const call::AddLabel& label, std::string_view holder);
  Result<schedule::Port::Run> fire_event(BytesView event, const schedule::Port::Beside& mark);

  Turn& turn_;
  job::JobOwner& owner_;
  outbox::Relay& relay_;
  const job::Origin of_schedules_;
};

}  // namespace headrace
