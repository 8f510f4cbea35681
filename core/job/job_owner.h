// The jobs of which this node is the owner: each one's way through the three parts of the engine. The Journal
// (core/job_store) has the records, the Queues know what is next, the Dispatcher who gets it.
//
// Owned by the Peer; called by its thread; nothing blocks: rows go into the turn's batch and what must be read
// comes back as an input. The owner alone changes a job; nothing leaves before the batch it depends on (core/turn).
//
// A job goes: add -> QUEUED (or ACTIVE at once if a consumer has credit: one batch) -> ACTIVE under a token ->
// an end, or back. A completion counts only with the token of the current dispatch; the last one accepted is on
// record, so that a repeat gets its first answer. Dispatches that end without a word count towards
// limits::kDeliveries, what a consumer hands back unrun does not.
//
// At open(), dispatches on record keep their tokens and get a fresh lease: their consumers claim them or not.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "core/call/new_job.h"
#include "core/job/caller_ids.h"
#include "core/job/delayed_set.h"
#include "core/job/dispatcher.h"
#include "core/job/job_intake.h"
#include "core/job/owner_options.h"
#include "core/job/read_ahead.h"
#include "core/job_store/journal.h"
#include "core/job_store/lookup.h"
#include "core/job_store/search.h"
#include "core/turn/turn.h"

namespace headrace::job {

struct OwnerConfig {
  NodeId self;
  Incarnation incarnation = 0;
  OwnerOptions options{};
};

class JobOwner final {
 public:
  // Once for each job, when it has ended; to be told when this turn's batch has reached its level.
  using Ended = std::function<void(Turn& turn, const Job& job)>;
  // The ids of an add, to be told when this turn's batch has reached `level`; an error at once.
  using Added = std::function<void(Result<std::vector<JobId>> ids, Level level)>;

  using Seen = std::function<void(Result<JobInfo> info)>;

  JobOwner(Random& random, OwnerConfig config, Ended ended);

  // Once, first: what the store holds. kStore if it cannot be read.
  Result<void> open(Turn& turn, const Snapshot& snapshot);

  // All of `jobs` or none. `look_up`: the caller may have added
  // them before, so ids are looked up on disk too. An id that a job has already is that job, and kInvalid if its
  // topic, parameters or length of payload are others.
  void add(Turn& turn, std::vector<NewJob> jobs, bool look_up, Added added);
  // What adds of new jobs are told from now on, if anything: the disk is full.
  void refuse_adds(std::optional<Error> why) { refusal_ = std::move(why); }

  // The consumers of a node, all of them, whenever its advert or incarnation changes.
  void set_consumers(Turn& turn, const NodeId& node, Incarnation life, const std::vector<ConsumerAdvert>& consumers);
  void on_dead(Turn& turn, const NodeId& node);
  void forget(Turn& turn, const NodeId& node);  // it is no member any more
  void on_alive(const NodeId& node);
  // A new incarnation: what the earlier one held is over.
  void on_restarted(Turn& turn, const NodeId& node, Incarnation life);

  void on_state(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& window,
                const wire::WindowState& state);
  void on_done(Turn& turn, const NodeId& from, Incarnation life, const wire::JobDone& done);
  void on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back);
  void on_claims(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaims& claims);

  // Once a turn, after its inputs: dispatches, writes what is left, answers.
  void end_turn(Turn& turn);
  void tick(Turn& turn);
  // When tick() has something to do by either clock.
  MonoTime next_timer(const Now& now) const;
  // The loop stood still that long: no lease runs out for it.
  void held_up(Nanos duration);

  // `seen` is called once, now or in a later turn. kNotFound, kStore.
  void look(Turn& turn, const JobId& id, Seen seen);
  void find(Turn& turn, Search search);
  // True only if it runs; false may be wrong.
  bool surely_runs(const JobId& id) const;
  std::vector<JobInfo> find_in_memory(const Now& now, const JobFilter& filter) const;
  Viewpoint viewpoint(const Now& now) const { return {config_.self, now.wall, journal_.time(now)}; }

  struct Counts {
    std::uint64_t active = 0, waiting = 0, lanes = 0, timers = 0, bytes_at_hand = 0;
    std::uint64_t refused_completions = 0, dispatched = 0, taken_back = 0;
  };
  Counts counts() const;

 private:
  struct Active {
    enum class Stage : std::uint8_t {
      kLeaving,    // waits for its commit, or its payload
      kRecorded,   // for credit
      kSent,
      kRecovered,  // found at open: in no window
    };
    JobPtr job;  // with its dispatch
    std::uint64_t place = 0;
    Stage stage = Stage::kLeaving;
    Window* window = nullptr;
    std::size_t bytes = 0;
    wire::ItemId item{};  // once it is sent
  };
  using Stage = Active::Stage;
  using Leaving = std::vector<wire::JobClaim>;
  struct Add;

  // job_owner.cc
  void restore(Turn& turn, JobReader& reader, const Standing& job);
  JobPtr find_unstored(const JobId& id) const;

  // job_add.cc
  void look_up(const std::shared_ptr<Add>& add);
  void looked_up(Turn& turn, const std::shared_ptr<Add>& add);
  Result<void> sort_out(Add& add) const;
  void admit(Turn& turn, Add& add);
  JobId make_job(Turn& turn, NewJob spec);

  // job_delay.cc
  void delay(const Now& now, const Standing& job, bool stored);
  void set_aside(const Now& now, std::uint64_t job, const Lane& lane, Millis pause);
  void wake_delayed(DelayedSet& delayed, Micros time);
  MonoTime next_wake(const DelayedSet& delayed, MonoTime now, Micros time) const;

  // job_dispatch.cc
  bool dispatch(Turn& turn, Feed& feed, Lane& lane, Window& window);
  void let_leave(Turn& turn);
  void warm(std::uint64_t number) const;
  Active* current(const wire::JobClaim& dispatch);
  void load_payload(Turn& turn, const Job& job);
  void leave(Turn& turn, Active& active);
  void send_recorded(Turn& turn, Window& window);
  void send_item(Turn& turn, Active& active);
  void end_stage(Active& active);

  // job_end.cc
  enum class Next { kElsewhere, kItsPlace };
  JobPtr end_dispatch(std::uint64_t number, Next next);
  void accept(Turn& turn, Job& job, const wire::JobDone& done);
  void finish(Turn& turn, Job& job, JobState state);
  void failed(Turn& turn, Job& job, const wire::JobDone& done);
  void heard(Turn& turn, Window& window);
  void answer(const NodeId& to, const wire::Token& token, bool accepted, const After& after);
  void flush_answers(Turn& turn);

  // job_return.cc: how a dispatch ends without an outcome.
  enum class Charge { kNo, kDelivery };
  void take_back(Turn& turn, std::uint64_t number, Charge charge);
  void take_back(Turn& turn, const std::vector<std::uint64_t>& numbers, Charge charge);
  void take_back_sent(Turn& turn, Window& window);
  std::vector<std::uint64_t> recovered_of(const NodeId& node) const;
  void drop_window(Turn& turn, Window& window);
  void check_leases(Turn& turn);

  Random& random_;
  const OwnerConfig config_;
  const Ended ended_;
  Journal journal_;
  Lookups lookups_{journal_.chapters()};
  Unstored unstored_;
  CallerIds ids_;
  Queues queues_;
  Dispatcher dispatcher_{queues_};
  ReadAhead at_hand_;
  DelayedSet by_wall_, by_store_clock_;

  std::uint64_t life_ = 0;                 // of tokens
  std::vector<std::string> window_names_;  // by queue
  std::optional<Error> refusal_;
  ByNumber<Active> active_;
  std::map<std::pair<NodeId, std::uint64_t>, MonoTime> recovered_;  // the leases, by consumer and job
  std::map<Level, Leaving> leaving_;                                // with this turn's batch
  std::size_t leaving_bytes_ = 0;
  std::uint64_t forgotten_ = 0;  // nodes, in this life

  struct AnswerKey {
    NodeId to;
    std::uint64_t life;
    After after{};
    auto operator<=>(const AnswerKey&) const = default;
  };
  std::map<AnswerKey, wire::JobDoneAck> answers_;

  MonoTime next_lease_ = kNever;
  Counts counts_;
};

}  // namespace headrace::job
