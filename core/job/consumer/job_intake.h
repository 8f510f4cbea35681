// The consumers of one node: takes in dispatched jobs under a window, hands them to slots, keeps what they ended in
// until the owner has it.
//
// Owned by the Peer; called by its thread. Nothing on disk: what a consumer holds ends with its process, and the
// owner hands it out again.
//
// A job is waiting, running, or finished and unanswered. The states of the window list all of these, which is the
// lease renewal. Completions are repeated until answered. What is held of an owner's earlier life is claimed by
// token, since the window with that life is over.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/base/metric_list.h"
#include "core/base/random.h"
#include "core/flow/auto_marks.h"
#include "core/flow/window_receiver.h"
#include "core/job/failure_streak.h"
#include "core/job/messages.h"
#include "core/job/consumer/owner_exchange.h"
#include "core/job/consumer/prefetch.h"
#include "core/job/consumer/supervision.h"
#include "core/job/topic_set.h"
#include "core/queue/node_limits.h"
#include "core/turn/turn.h"
#include "core/wire/job.h"
#include "headrace/queue.h"
#include "headrace/topic.h"

namespace headrace::call {
struct ProgressReport;
}

namespace headrace::job {

// A job in the hands of a consumer.
struct HeldJob {
  SenderKey from;
  Incarnation life = 0;  // of the owner, when it sent the job
  wire::ItemId item;
  wire::Token token;
  std::uint64_t number = 0;
  JobId id;
  std::string topic;
  unsigned attempt = 1;
  unsigned deliveries = 1;
  Bytes params;
  Bytes payload;
  WallTime added{};
  MonoTime arrived{};
  Rare<Terms> terms{};
  std::uint8_t priority = 0;
  bool last_attempt = false;
  bool displaces_others = false;  // see Prefetch
  MonoTime begin_by = kNever;     // No slot begins the job later. See intake_clocks.cc.

  MonoTime expires() const { return terms->start_within != Millis{} ? arrived + terms->start_within : kNever; }
  bool expired(MonoTime now) const { return expires() <= now; }
  // The next two functions use the clock of reports: see JobIntake::suspended_.
  MonoTime granted_at() const { return MonoTime{Nanos{terms->granted - 1}}; }
  // Whether the job may begin only when its owner has answered a report.
  bool must_ask(MonoTime now) const {
    const bool is_granted = terms->granted != 0 && now - terms->lease / 4 < granted_at() && granted_at() <= now;
    return terms->alone || (terms->fenced && !is_granted);
  }
  std::optional<wire::Token> shared_place() const {
    return terms->place != 0 ? std::optional(wire::Token{token.life, terms->place}) : std::nullopt;
  }
  Millis trusted_for() const { return terms->lease * 8 / 10; }  // without a word of its owner
};

struct ConsumerAdvert {
  ConsumerNumber number = 0;
  std::string topics;  // a topic or a pattern
  unsigned parallel = 1;
  bool can_kill = false;  // The consumer obeys Order::kill_in.
  bool is_remote = false;  // These two are as in ConsumerConfig.
  std::string label{};
};

struct ConsumerConfig {
  TopicSet topics;
  unsigned parallel = 1;
  std::optional<Marks> marks;  // unset: automatic
  bool may_pause = false;      // see ConsumerOptions::pause_when_failing
  bool kills_work = false;     // see ConsumerOptions::kills_work
  bool one_thread = false;  // As in ConsumerOptions. Only the status report uses it.
  // The jobs' code runs in another process, as behind the gateway. So the loss of this node is no
  // evidence against a job, and a restricted run keeps its place after its time limit until it ends.
  bool is_remote = false;
  std::string label{};  // If set, jobs show this name in place of the node's name.
};

struct KnownHome {
  NodeId node;
  std::uint64_t version = 0;
  bool on_record = false;  // else by its own word, which goes with it: a cluster may be made anew
};

class JobIntake final {
 public:
  // `parallel`: of all consumers together; 0: no limit.
  JobIntake(Incarnation self, Receipts& receipts, unsigned parallel = 0, std::optional<Supervision> supervision = {},
            NodeLimits queue_limits = {})
      : self_(self), parallel_(parallel), queue_limits_(std::move(queue_limits)),
        supervision_(std::move(supervision)), owners_(receipts) {}

  void find_contacts_by(FindContact find) { owners_.find_contacts_by(std::move(find)); }

  ConsumerNumber add_consumer(ConsumerConfig config);
  // Takes in nothing more and hands back what has not started; what runs goes on, and is answered for.
  void stop_consumer(Turn& turn, ConsumerNumber number);
  void stop_all(Turn& turn);
  // Runs that were handed over and will never begin: their jobs wait again, or go back uncharged.
  void not_started(Turn& turn, const std::vector<RunId>& runs);
  // The node leaves: what still runs goes back uncharged, and how it ends is told to nobody.
  void give_up_runs(Turn& turn);
  std::vector<ConsumerAdvert> adverts() const;  // of those that take jobs
  std::vector<QueueConsumer> loads() const;
  // True once nothing runs and every completion is answered.
  bool idle() const { return running_.empty() && owners_.pending() == 0; }
  const OwnerExchange& owners() const { return owners_; }
  std::size_t running() const { return running_.size(); }
  // Set only on a supervised node, which then starts no further job.
  const std::optional<Overrun>& overrun() const { return overrun_; }
  void metrics(MetricList& out) const;
  void report_progress(MonoTime now, call::ProgressReport& report) const;
  bool is_async(std::uint32_t consumer) const { return consumers_.at(consumer).config.one_thread; }

  // Mail of an owner. `life` is the sending node's incarnation. The payload of a job comes resolved.
  void on_item(Turn& turn, const NodeId& from, Incarnation life, const wire::JobItem& item, Bytes payload);
  void on_piece(const NodeId& from);
  void on_mark(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& window,
               const wire::Mark& mark);
  void on_announce(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& window,
                   const wire::Announce& announce);
  void on_over(const NodeId& from, Incarnation life, const wire::WindowId& window,
               const wire::WindowOver& over);
  void on_done_ack(Turn& turn, const NodeId& from, Incarnation life, const wire::JobDoneAck& ack);
  void on_claims_ack(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaimsAck& ack);
  void on_order(Turn& turn, const NodeId& from, Incarnation life, const Order& order);
  void on_recall(Turn& turn, const NodeId& from, const Recall& recall);
  void on_home(Turn& turn, std::string_view queue, const KnownHome& home);

  // The handler of `run` waits for another job, or does so no longer. While it does another run has its slot, and
  // with automatic marks its place in the window.
  void set_waiting(RunId run, bool waiting);
  // Which job that is, for the owner, which lends the run's place under the queue's limits to it. Zero: none.
  void set_awaited(RunId run, const JobId& awaited);
  // What the handler has noted since the last call. `serial` grows; JobNoted tells when the owner has it.
  void note(Turn& turn, RunId run, Notes newer, std::uint64_t serial);
  // The worker of a remote consumer has the job. Until then, a time limit costs the job no attempt.
  void confirm_start(const Now& now, RunId run);
  // The handler of `run` has returned after `took`.
  void ended(Turn& turn, RunId run, JobEnd end, Nanos took);

  // What membership says.
  void on_round_trip(const NodeId& node, Nanos took);
  void on_dead(const NodeId& node);
  void on_incarnation(const NodeId& node, Incarnation life);
  void forget(Turn& turn, const NodeId& node);

  // Once a turn, after its inputs: grants, states, starts.
  void end_turn(Turn& turn);
  void tick(Turn& turn);
  MonoTime next_timer() const;
  // The loop stood still: owners may have taken jobs back meanwhile.
  void held_up();
  // The machine was suspended. The node's clock has not counted that time, but the owners' clocks have.
  void on_suspend(Nanos duration);

  const std::optional<Supervision>& supervision() const { return supervision_; }

  // For tests and checkers: unfinished jobs of a consumer, and its marks.
  std::uint64_t occupancy(ConsumerNumber number) const { return consumers_.at(number).window.occupancy(); }
  Marks marks(ConsumerNumber number) const { return consumers_.at(number).window.marks(); }

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Consumer {
    ConsumerNumber number = 0;
    ConsumerConfig config;
    WindowReceiver window;
    AutoMarks automatic;
    std::deque<std::shared_ptr<HeldJob>> waiting;
    unsigned running = 0;  // without those that wait
    unsigned lent = 0;     // slots, by those that wait
    bool stopped = false;
    unsigned quiet = 0;  // periods since it was stopped and has held nothing
    MonoTime moved{};    // a run began or ended, or a job came when there was none
    RunId last_run = 0;
    bool weighted = false;   // some of its senders are
    bool withdraws = false;  // what was handed ahead, at the end of this turn
    bool must_withdraw = false;  // Likewise, even if slots are free.
    Prefetch prefetch{};
    bool reviews_next = false;  // the waiting jobs, once those that were handed ahead are back

    bool stuck(MonoTime now) const;
    Nanos stalled_for(MonoTime now) const { return stuck(now) ? now - moved : Nanos{}; }
  };
  struct Running {
    ConsumerNumber consumer = 0;
    std::shared_ptr<HeldJob> job;
    MonoTime since{};
    bool stopping = false;
    bool refused = false;  // the owner has said that its token is not current
    bool waits = false;    // for another job
    bool recalled = false;  // goes back if it has not begun
    bool late = false;      // past its time limit: its attempt fails
    bool overdue = false;   // and that is told, though it runs on
    StopReason reason = StopReason::kNone;  // the latest that the handler was told
    MonoTime limit_at = kNever;  // when it reaches its time limit, on a supervised node
    MonoTime kill_at = kNever;   // See Order::kill_in.
    bool asked = false;          // It was not to begin before its owner had answered.
    MonoTime answered{};         // When the latest report that has an answer was sent.
    MonoTime begin_by = kNever;  // The job's, until that time has passed.
    MonoTime refused_at{}, stopped_at = kNever;
    bool has_waited = false;        // for another job
    bool is_reported_late = false;  // to the parent of a supervised process
    bool is_unconfirmed = false;    // See confirm_start().
    MonoTime alone_until{};         // Until then it bars other runs although it waits.

    bool bars_lone_runs(MonoTime now) const;
    // Whether the run holds its slot after a stop, and nothing else will end or report the run.
    bool ignores_stop() const { return stopped_at != kNever && !refused && !late && !waits && kill_at == kNever; }
  };
  struct Watch {
    bool asking = false;  // has not begun
    bool reports = false;  // regularly, although its terms do not ask for that
    JobId awaited{};
    MonoTime stalled_since = kNever;  // See Order::stalled.
    MonoTime reported = MonoTime::min(), report_at = MonoTime::min();
    MonoTime stop_at = kNever, fail_at = kNever;
    MonoTime deadline = kNever;  // The job's own. The owner may be unable to stop the run then.
    MonoTime warn_at = kNever;   // About a run that goes on after its stop.
    MonoTime begin_at = kNever;  // it has its answer, and waits for its queue's rate
    Notes notes;
    std::uint64_t serial = 0, noted = 0;  // of these, and of those that the owner has
  };
  struct Lone {
    RunId run = 0;
    wire::Token token;
    MonoTime until = kNever;  // for the answer to its completion
  };

  void hear(const NodeId& from, Incarnation life);
  static void set_marks(Consumer& consumer, MonoTime now);
  void collect(Turn& turn, ConsumerNumber number, Consumer& consumer);
  std::vector<RunId> runs_that(const std::function<bool(const Running&)>& fits) const;
  void complete(Turn& turn, RunId run, const Running& running, JobEnd end, Nanos took);
  OwnerExchange::Jobs claimed_runs(const Now& now) const;
  void answered(Turn& turn, const wire::Token& token);

  // intake_start.cc
  using Meant = std::function<bool(const HeldJob&)>;
  bool runs_alone(MonoTime now);
  bool choose_next(Consumer& consumer) const;
  void start_waiting(Turn& turn);
  unsigned start_some(Turn& turn, Consumer& consumer);
  bool start_first(Turn& turn, Consumer& consumer);
  void leave_place(const HeldJob& job);
  void return_waiting(Turn& turn, Consumer& consumer, const Meant& meant, std::size_t most = SIZE_MAX);

  // intake_clocks.cc
  void begin(Turn& turn, RunId run, Running& running, bool has_slot);
  void start_clocks(const Now& now, RunId run, MonoTime began);
  void check_deadlines(Turn& turn);

  // intake_prefetch.cc
  void trim_prefetch(Turn& turn, Consumer& consumer);
  void begin_first_waits(Turn& turn);
  void return_prefetched(Turn& turn, const Running& waiter, const JobId& awaited);

  // intake_homes.cc
  std::uint64_t later_home(const HeldJob& job) const;  // its version; 0: none
  bool passes_fence(Turn& turn, Consumer& consumer, const std::shared_ptr<HeldJob>& job);

  // intake_watch.cc
  Watch& watch(const Now& now, RunId run);
  void keep_reporting(RunId run);
  void tell_to_stop(Turn& turn, RunId run, StopReason reason = StopReason::kLost);
  void refuse(Turn& turn, RunId run);
  void obey(Turn& turn, RunId run, const Order& order);
  void begin_asked(Turn& turn, RunId run);
  static JobEnd too_late(const HeldJob& job);
  void fail_overdue(Turn& turn, RunId run);
  void report(Turn& turn, const Running& running, Watch& watched) const;
  void check_watched(Turn& turn);
  void warn_of_ignored_stop(Turn& turn, const Running& running) const;
  bool can_kill(const ConsumerConfig& config) const { return config.kills_work || supervision_; }

  // intake_supervision.cc
  bool loses_place(const Now& now, RunId run) const;
  void order_kill(Turn& turn, RunId run, Millis delay);
  void supervise(const Now& now);
  bool is_drained(const Now& now) const;
  void notify(Notice notice, const HeldJob& job) const;
  void keep_alone(const Now& now, Running& waiter);
  void check_stall(const Now& now, const HeldJob& job) const;

  // intake_progress.cc
  void report_long_runs(MonoTime now, call::ProgressReport& report) const;

  // invariants.cc
  void consumer_invariants(const Consumer& consumer) const;

  Incarnation self_;
  unsigned parallel_;
  NodeLimits queue_limits_;
  std::optional<Supervision> supervision_;
  std::optional<Overrun> overrun_;
  MonoTime next_supervision_ = kNever;
  ConsumerNumber last_number_ = 0;
  RunId last_run_ = 0;
  std::map<ConsumerNumber, Consumer> consumers_;
  std::unordered_map<RunId, Running> running_;
  FailureStreak failures_;
  OwnerExchange owners_;
  std::map<std::string, KnownHome, std::less<>> homes_;  // by queue
  MonoTime next_period_ = kNever;
  std::map<RunId, Watch> watched_;
  Nanos suspended_{};  // In total. The times in reports include it, so an answer from before a suspend is old.
  MonoTime next_watch_ = kNever;
  MonoTime next_begin_by_ = kNever;
  std::map<RunId, MonoTime> past_deadline_;  // The runs whose `begin_by` passed in the last turn.
  std::map<wire::Token, unsigned> places_;   // The number of runs in each shared place.
  std::vector<RunId> first_waits_;           // The runs that have begun their first wait in this turn.
  std::vector<Lone> lone_;  // several only where one waits for the next
};

}  // namespace headrace::job
