// Runs: the consumers of this node and what their handlers are running.
//
// Owned by the loop and called by its thread; the handlers run on workers, which report their ends
// through `report`. Consumers outlive the Peer: a new one is told of them by bind(). Runs belong to
// one Peer's life, an era; the end of one that began in an earlier era concerns nobody any more.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "core/peer/peer.h"
#include "nodes/handlers/consumer_entry.h"

namespace headrace::runtime {

class Runs final {
 public:
  // `peer` may be null: then the consumer waits for bind().
  void add(const Now& now, Peer* peer, std::shared_ptr<const ConsumerEntry> consumer);
  // Nothing of it begins any more.
  void stop(const Now& now, Peer* peer, std::uint64_t key);
  void stop_consuming(const Now& now, Peer* peer);  // for good, and for consumers added later
  // A new Peer begins: what runs is told to stop, and the consumers are registered with it.
  void bind(const Now& now, Peer& peer, std::uint64_t era);

  // The run leaves for the workers with flush(). If its consumer has stopped since the Peer decided
  // on the start, the job goes back to its owner, and the result is false.
  bool start(const Now& now, Peer& peer, StartJob start, StartCheck check = {});
  void stop(const StopJob& stop);
  void withdraw(const Now& now, Peer& peer, job::ConsumerNumber consumer);
  void take_notes(const Now& now, Peer& peer, std::uint64_t era, job::RunId run);
  void noted(const JobNoted& noted);
  // Whether one that keeps an order runs, and still has time to heed that it was told to stop `since`.
  bool in_grace(Nanos since) const;
  void stop_all(StopReason reason);
  // Of a handler, for another job. To `peer`, if it is of its era, as is the next.
  void waits(Peer& peer, std::uint64_t era, job::RunId run, bool waiting);
  void awaits(Peer& peer, std::uint64_t era, job::RunId run, const JobId& awaited);
  // The call in which the run's handler waits for that job. 0: there is none.
  CallNumber waiting_call(job::RunId run, const JobId& awaited) const;
  void refuse_wait(const WaitRefused& refused);  // Tells a deferred run, which has no such call.
  void ended(const Now& now, Peer& peer, JobEnded ended);
  void flush();

  bool idle() const { return runs_.empty(); }

 private:
  std::uint64_t era_ = 0;
  bool consuming_ = true;
  std::map<std::uint64_t, std::shared_ptr<const ConsumerEntry>> consumers_;  // by key
  std::map<std::uint64_t, job::ConsumerNumber> numbers_;                     // by key
  struct Bound {
    std::shared_ptr<const ConsumerEntry> entry;
    std::vector<std::shared_ptr<RunningJobState>> starts;  // since the last flush()
  };
  std::vector<job::RunId> withdraw(Bound& bound);

  std::map<job::ConsumerNumber, Bound> by_number_;
  std::unordered_map<job::RunId, std::shared_ptr<RunningJobState>> runs_;
  std::vector<job::ConsumerNumber> dirty_;  // with starts
};

}  // namespace headrace::runtime
