// The jobs of which this node is the owner: each one's way through the three parts of the owner. The Journal
// (core/job_store) has the records, the Queues know what is next, the Dispatcher who gets it.
//
// Owned by the StoreEngine; called by its thread; nothing blocks: rows go into the turn's batch and what must be read
// comes back as an input. The owner alone changes a job; nothing leaves before the batch it depends on (core/turn).
//
// A job goes: add -> QUEUED (or ACTIVE at once if a consumer has credit: one batch) -> ACTIVE under a token ->
// an end, or back. A completion counts only with the token of the current dispatch; the last one accepted is on
// record, so that a repeat gets its first answer. What follows a dispatch that ends without a word, job_return.cc says.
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

#include "core/base/metric_list.h"
#include "core/base/random.h"
#include "core/call/job_calls.h"
#include "core/call/new_job.h"
#include "core/job/owner/caller_ids.h"
#include "core/job/queues/delayed_set.h"
#include "core/job/dispatch/dispatcher.h"
#include "core/job/consumer/job_intake.h"
#include "core/job/limited.h"
#include "core/job/owner/owner_options.h"
#include "core/job/queues/queue_scan.h"
#include "core/job/queues/pack_order.h"
#include "core/job/queues/read_ahead.h"
#include "core/job/queues/room_claims.h"
#include "core/job/dispatch/shared_places.h"
#include "core/job/owner/waits.h"
#include "core/job_store/journal.h"
#include "core/job_store/lookup.h"
#include "core/job_store/transfer_batch.h"
#include "core/job_store/search.h"
#include "core/job_store/unique_keys.h"
#include "core/turn/turn.h"
#include "core/wire/protocol_level.h"

namespace headrace::job {

inline constexpr const char* kIsSent = "it was sent to another owner, which has not answered";
// Stored as the error of a job and compared later, so the text must not change.
inline constexpr const char* kGaveWay = "another node has made it, too, while this one was away";

struct OwnerConfig {
  NodeId self;
  Incarnation incarnation = 0;
  OwnerOptions options{};
  QueueTablePtr queues = std::make_shared<QueueTable>();
  bool reopened = false;  // by the process of its last life
};

// Of a node that consumes.
struct NodeFacts {
  std::string name{};
  std::map<std::string, std::string> tags{};
  unsigned cores = 0;
  ProtocolLevel level = kUnknownLevel;
};

// Where an add comes from.
struct Origin {
  AddedBy adder{};
  std::uint64_t line = 0;  // Adds with the same number are stored in the order of their arrival.
};

class JobOwner final {
 public:
  // Once for each job, when it has ended; to be told when this turn's batch has reached its level.
  using Ended = std::function<void(Turn& turn, const Job& job)>;
  // To be told when this turn's batch has reached its level; an error at once.
  using Admitted = std::function<void(Result<Added> added)>;
  using Changed = std::function<void(ChangedJobs changed, const After& after)>;
  using Viewed = std::function<void(Result<QueueView> view)>;
  using Seen = std::function<void(Result<JobInfo> info)>;
  // Called when jobs are sure to be taken: gives rows that are written together with them, or refuses all.
  using Beside = std::function<Result<WriteBatch>(Turn& turn)>;
  using Publish = std::function<Result<WriteBatch>(Turn& turn, const std::vector<BytesView>& events)>;

  JobOwner(Random& random, OwnerConfig config, Ended ended);

  // Once, first: what the store holds. kStore if it cannot be read.
  Result<void> open(Turn& turn, const Snapshot& snapshot);

  // All of `jobs` or none. `look_up`: the caller may have added
  // them before, so ids are looked up on disk too. An id that a job has already is that job, and kInvalid if its
  // topic, parameters or length of payload are others.
  void add(Turn& turn, std::vector<NewJob> jobs, bool look_up, Admitted added, Origin from = {}, Beside beside = {});
  // Likewise, for what handlers publish with their success.
  void publish_by(Publish publish) { publish_ = std::move(publish); }
  // Like add(), but accepts or refuses each job by itself. The IDs must differ.
  void add_joined(Turn& turn, std::vector<NewJob> jobs, bool look_up, Admitted added, Origin from);
  void change(Turn& turn, const call::ChangeJobs& call, AddedBy by, Changed done);
  // Rows of others that must be written in order with those of a Beside.
  void write(Turn& turn, const WriteBatch& rows) {
    journal_.attach(rows);
    journal_.cut(turn);
  }
  // Another owner has a job of that id, too. This one's ends DROPPED, if it was added here and no worker has it.
  void give_way(const JobId& id, std::function<void()> done);
  // What adds of new jobs are told from now on, if anything: the disk is full.
  void refuse_adds(std::optional<Error> why) { refusal_ = std::move(why); }

  void set_queues(Turn& turn, const QueueTablePtr& table);
  const QueueTable& queues() const { return *queues_.table(); }
  void hold_dispatches(bool held) { queues_.hold(held); }

  // Jobs that travel: job_travel.cc.
  using Packed = std::function<void(Turn& turn, Result<TransferSelection> packing)>;
  const Queue& queue(const QueueSpec& spec) { return queues_.of(spec); }
  std::uint64_t next_number() const { return journal_.numbers().next(Numbering::kJobs); }
  // With a `why` nothing of it starts, and what has not begun is recalled.
  void halt(Turn& turn, const QueueSpec& spec, std::string why, std::uint64_t version);
  // The queue is halted only so that its jobs can leave: a job that one of its runs waits for may still start.
  void set_departing(const QueueSpec& spec, bool departs) { queues_.of(spec).departs = departs; }
  bool awaits_absent_job(const Queue& queue);  // one of its runs waits for a job that this owner does not have
  void revoke_runs(Turn& turn);
  PackOrder::Step advance(PackOrder& order, const Queue& queue, std::uint64_t end) {
    return order.advance(queues_, queue, next_number(), std::min(end, next_number()));
  }
  // Of a queue that is halted and has nothing running. One at a time, after end_turn().
  void pack(Turn& turn, TransferSelection wanted, Packed done);
  std::vector<TransferredKey> pack_keys(const Now& now, const std::string& queue, const std::string& after,
                                       std::uint64_t below) const;
  // Whether the job has a unique key and does not hold it, or took it too late: see Home::first_late.
  bool lacks_key(const Now& now, const Job& job, std::uint64_t first_late) const;
  // One that is sent is then kept, or parted with, which is written at once.
  void send(const Standing& packed);
  void keep(Turn& turn, const std::vector<JobPtr>& sent);
  void part_with(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& to);
  // Below the max_length of the transfer batch's queue, which must exist. If not, room is reserved for it.
  bool has_room_for(const Now& now, const TransferBatch& transfer);
  void receive(Turn& turn, TransferBatch transfer, const WriteBatch& beside);

  // A store that moves as a whole: job_relocation.cc.
  std::vector<RunningJob> running_jobs(const Queue& queue);  // by ascending number
  bool has_grouped_jobs_below(const Queue& queue, std::uint64_t number);
  void set_places_elsewhere(const QueueSpec& spec, const PlacesElsewhere& places) {
    queues_.set_elsewhere(queues_.of(spec), places);
  }
  // The next unique keys with a window, by queue, except those of cluster queues. Advances `after`.
  std::map<std::string, std::vector<TransferredKey>> pack_next_keys(const Now& now, std::string& after) const;
  std::uint64_t keys_with_window() const { return unique_.with_window(); }
  void forget_keys(Turn& turn, const std::vector<TransferredKey>& keys);
  struct Failures {
    std::uint64_t kept = 0, so_far = 0;  // stored and unhandled; since the start
  };
  Failures failures(const Now& now);
  // A failed job that is sent cannot change. `taker` is zero if the jobs were refused.
  void send_failure(const Standing& packed) { sent_failures_.insert(packed.number); }
  void settle_failures(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& taker);

  // One id is one job, wherever the job is: job_ids.cc.
  using Screened = std::function<void(Turn& turn, TransferBatch transfer)>;
  using MayMerge = bool (*)(const Job& arriving);
  // Gives the transfer batch back without the jobs that are here already, now or in a later turn.
  void drop_duplicates(Turn& turn, TransferBatch transfer, MayMerge may_merge, Screened done);
  MonoTime next_tombstones(const Now& now) const;
  // Reads some of those that are due. They are due again ten minutes later, unless they are erased.
  void read_tombstones(Turn& turn, std::function<void(Turn&, std::vector<Job>)> done);
  void erase_tombstones(Turn& turn, std::vector<Job> tombstones);

  // The consumers of a node, all of them, whenever its advert or incarnation changes.
  void set_consumers(Turn& turn, const NodeId& node, Incarnation life, const std::vector<ConsumerAdvert>& consumers,
                     NodeFacts facts = {});
  // Ends the pauses of the node's consumers, and returns their number.
  std::size_t resume_workers(Turn& turn, const NodeId& node);
  void find_contacts_by(FindContact find) { find_contact_ = std::move(find); }
  void set_listening(const NodeId& node, bool listens);  // to `$sys.job`; this one, too
  void on_refused(const Now& now, const NodeId& node);   // a connection to it was: its process is gone
  void on_dead(Turn& turn, const NodeId& node);
  void forget(Turn& turn, const NodeId& node);  // it is no member any more
  void on_alive(Turn& turn, const NodeId& node);
  // A new incarnation: what the earlier one held is over. `reopened`: in the same process, so nothing has crashed.
  void on_restarted(Turn& turn, const NodeId& node, Incarnation life, bool reopened = false);

  void on_state(Turn& turn, const NodeId& from, Incarnation life, const wire::WindowId& window,
                const wire::WindowState& state);
  void on_done(Turn& turn, const NodeId& from, Incarnation life, const wire::JobDone& done);
  void on_hand_back(Turn& turn, const NodeId& from, const wire::JobHandBack& back);
  void on_claims(Turn& turn, const NodeId& from, Incarnation life, const wire::JobClaims& claims);
  void on_report(Turn& turn, const NodeId& from, Report report);

  // Once a turn, after its inputs: dispatches, writes what is left, answers.
  void end_turn(Turn& turn);
  void tick(Turn& turn);
  // When tick() has something to do by either clock.
  MonoTime next_timer(const Now& now) const;
  // The loop stood still that long: no lease runs out for it.
  void held_up(Nanos duration);

  // `seen` is called once, now or in a later turn. kNotFound, kStore.
  enum class Look { kPlain, kWithPayload, kAwaited };  // the last: also beyond the history, while its rows are there
  void look(Turn& turn, const JobId& id, Seen seen, Look how = Look::kPlain);
  // Adds the names of the workers that to_info() knows only by their IDs.
  void name_workers(JobInfo& info) const;
  const WorkerNames& worker_names() const { return journal_.worker_names(); }
  bool made(const JobId& id) const { return journal_.numbers().number_in(id) != 0; }
  // All queues, or `only` one in full. kNotFound.
  void view(Turn& turn, const std::string& only, Viewed done);
  // The retained jobs of a queue that failed for good and were not retried. Reads no job.
  std::uint64_t unhandled(const Now& now, const std::string& queue);
  void find(Turn& turn, Search search);
  // True only if it runs; false may be wrong.
  bool surely_runs(const JobId& id) const;
  // Whether a caller has given this id to one of the newest jobs. It reads nothing.
  bool has_added_lately(const JobId& id) const { return ids_.may_be_recent(id); }
  std::vector<JobInfo> find_in_memory(const Now& now, const JobFilter& filter) const;
  StoreTime time(const Now& now) const { return journal_.time(now); }
  ViewContext viewpoint(const Now& now) const {
    return {config_.self, now.wall, journal_.time(now), queues_.table()};
  }

  struct Counts {
    std::uint64_t unfinished = 0, active = 0, waiting = 0, lanes = 0, timers = 0, bytes_at_hand = 0;
    std::uint64_t refused_completions = 0, dispatched = 0, taken_back = 0;
    std::uint64_t succeeded = 0, unsuccessful = 0, failed = 0, retried = 0;
    std::uint64_t rerouted = 0, paused_workers = 0;
  };
  Counts counts() const;
  void metrics(MetricList& out) const;
  // Calls `done` once, now or in a later turn. Reads at most one job of each queue.
  using QueuesMeasured = std::function<void(call::QueueMetrics metrics)>;
  void measure_queues(Turn& turn, QueuesMeasured done);
  // The unfinished jobs whose topics other live nodes consume. A look at all lanes.
  std::uint64_t unfinished_for_others();

  void invariants() const;  // see core/base/invariant.h

 private:
  friend class QueueInspector;
  struct Active {
    enum class Stage : std::uint8_t {
      kLeaving,    // waits for its commit, or its payload
      kRecorded,   // for credit
      kSent,
      kDetached,   // in no window: found at open, or its consumer is out of touch and may run it still
    };
    JobPtr job;  // with its dispatch
    std::uint64_t place = 0;
    Stage stage = Stage::kLeaving;
    Window* window = nullptr;
    std::size_t bytes = 0;
    Share* share = nullptr;
    WallTime ready{};     // its time had come
    wire::ItemId item{};  // once it is sent
    bool may_run = false;
    bool early = false;   // has left, and the store may show it as it waited
    MonoTime heard{};     // once it is detached
    std::uint64_t notes_serial = 0;
    MonoTime purged_until{};  // is dropped if it is handed back before
    std::uint8_t urgency = 0;  // its priority; of a job that has aged, the priority of the jobs that it passes
    bool revoked = false;     // is told that it is over, and its lease is not renewed
    bool will_be_killed = false;  // as reported, so the loss of its consumer is not a crash
    Millis exceeded_limit{};      // as reported, so that loss is a failed attempt
    std::uint64_t shared_place = 0;  // its ID in places_; 0: none
  };
  using Stage = Active::Stage;
  using Leaving = std::vector<wire::JobClaim>;
  using Seized = std::function<void(Turn&, const Result<JobPtr>&)>;
  struct Add {
    std::vector<NewJob> jobs;
    AddedBy by{};
    std::uint64_t parent = 0;       // which adds them with its success: work that was taken is to be finished
    Beside beside{};
    std::set<std::size_t> known{};  // which of them are there already
    bool joined = false;
    std::map<std::size_t, Error> refused{};  // of a joined add

    // Fails unless the add is joined, in which case the other jobs go on.
    Result<void> refuse(std::size_t job, Error why);
  };
  struct ConsumingNode {
    Incarnation life = 0;
    std::vector<ConsumerAdvert> consumers;
    NodeFacts facts;
    bool away = false;  // until its advert is told again
  };
  struct Sought {
    unsigned seekers = 0;
    JobPtr newest;  // if it has changed since
  };
  using Tried = std::vector<std::uint64_t>;  // as in ExtendedState
  // A job that waits outside its lane for a worker that has not tried it.
  struct Rerouted {
    LaneNumber lane = 0;
    Place place{};
    Tried tried{};
    std::uint64_t refused = 0;  // the number in the token of its last run
  };
  struct Adding;
  struct Screening;
  struct Scrape;
  struct Viewing;

  // job_owner.cc
  void restore(Turn& turn, JobReader& reader, const Standing& job);
  JobPtr find_memory_job(const JobId& id) const;
  bool is_shown(const Now& now, const Standing& stored);
  bool waits(const Standing& job) const {
    return !is_terminal(job.state) && !active_.contains(job.number) && !sent_.contains(job.number);
  }
  void record(Turn& turn, const Job& job);
  std::vector<std::uint64_t> active_for(const Filter& filter) const;

  // job_queues.cc
  void open_windows(Turn& turn, const NodeId& id, const ConsumingNode& node);
  void open_new_windows(Turn& turn);
  void shorten_queues(Turn& turn);

  // job_add.cc
  void begin_add(Turn& turn, Adding& add);
  void choose_sought(Turn& turn, Adding& add);
  bool continues_series(const Add& add) const;
  void look_up(const std::shared_ptr<Adding>& add);
  void advance_line(Turn& turn, std::uint64_t line);
  void end_lookups(Adding& add);
  void answer_add(Turn& turn, Adding& add);
  Result<void> sort_out(Add& add) const;
  const UniqueKeys::Holder* holder_of(const Now& now, const NewJob& job, const Add& add) const;
  Result<void> check_room(const Now& now, Add& add);
  Result<Added> admit(Turn& turn, Add add);
  JobId make_job(Turn& turn, NewJob spec, AddedBy by);
  void enter(Turn& turn, Job&& job, Lane& lane);
  bool may_have_started(const UniqueKeys::Holder& holder, const JobExtras& next) const;

  // job_travel.cc
  void end_damaged(Turn& turn, std::uint64_t number);
  std::vector<std::uint64_t> begin_range(TransferSelection& packing, const ViewContext& view);
  void begin_listed(TransferSelection& packing, const ViewContext& view);
  bool end_sending(const Standing& job);
  std::uint64_t excess_of(const Queue& queue);  // jobs that drop_oldest is to drop
  void take_in(Turn& turn, Job job, const TransferBatch& transfer);
  void take_in_failure(Turn& turn, Job& job);
  bool take_key(Turn& turn, Job& job, bool held_at_home);
  bool end_if_outranked(Turn& turn, const JobPtr& job);

  // job_ids.cc
  void screen(const std::shared_ptr<Screening>& screening);
  void screened(Turn& turn, const std::shared_ptr<Screening>& screening);

  // job_delay.cc
  Micros time_of(const DelayedSet& set, const Now& now) const;
  std::pair<DelayedSet&, Micros> timer_of(const Standing& job);
  void delay(const Now& now, const Standing& job, bool stored);
  void set_aside(const Now& now, std::uint64_t job, Lane& lane, Millis pause);
  void hold_until(const Now& now, const DelayedSet::Entry& timer);
  void line_up(const Now& now, const Standing& job, Lane& lane);  // a new job that is not delayed
  const DelayedSet* most_overdue(const Now& now) const;
  bool undelay(const Standing& job);
  void watch_expiry(const Now& now, const Standing& job, bool stored);
  void wake(Turn& turn, const DelayedSet::Entry& due);
  void wake_delayed(Turn& turn);
  void unpark(const Now& now, DelayedSet& set);
  MonoTime next_wake(const DelayedSet& set, const Now& now) const;

  // job_dispatch.cc
  Window* dispatch(Turn& turn, ReadySet& ready_set, Lane& lane, Window& best, std::uint64_t shared_place = 0);
  void give(Turn& turn, JobPtr taken, const Place& place, const Lane& lane, Window& window, std::uint8_t urgency,
            std::optional<std::uint64_t> shared_place);
  void set_extended(Turn& turn, Job& job, const Lane& lane, const Window& window);
  bool may_leave_early(const Job& job, const Lane& lane, const Window& window) const;
  void let_leave(Turn& turn);
  void warm(std::uint64_t number) const;
  Active* current(const wire::JobClaim& dispatch);
  void load_payload(Turn& turn, const Job& job);
  void leave(Turn& turn, Active& active);
  void send_recorded(Turn& turn, Window& window);
  void send_item(Turn& turn, Active& active);
  void end_stage(Active& active);

  // job_quick.cc
  bool may_grant(const Now& now, const Job& job, const Window& window) const;
  bool may_share_places(const Now& now, const Window& window) const;
  std::uint64_t open_place(const Now& now, const Job& job, const Window& window);
  void fill_places(Turn& turn);
  bool add_to_place(Turn& turn, std::uint64_t id, const SharedPlaces::Place& place);

  // job_watch.cc
  void take_notes(Turn& turn, Job& job, Notes notes);
  void stop_run(Turn& turn, Active& active, JobState state);
  void keep_ordering(const Now& now, const Job& job);
  void send_orders(Turn& turn);

  // job_end.cc
  enum class Next { kElsewhere, kItsPlace };
  JobPtr end_dispatch(std::uint64_t number, Next next);
  void measure(const Now& now, const Active& active, const wire::JobDone& done);
  void accept(Turn& turn, const JobPtr& job, const wire::JobDone& done);
  Result<void> succeed(Turn& turn, const JobPtr& job, const wire::JobDone& done);
  void handed_back(Turn& turn, const JobPtr& job, std::optional<Millis> after);
  void failed(Turn& turn, const JobPtr& job, std::optional<Millis> retry_after);
  static const char* why_ended(JobState state);
  void cancel(Turn& turn, const JobPtr& job, JobState state, std::string why);
  void finish(Turn& turn, const JobPtr& job, JobState state);
  void heard(Turn& turn, Window& window);
  void answer(const NodeId& to, const wire::Token& token, bool accepted, const After& after);
  void flush_answers(Turn& turn);

  // job_return.cc: how a dispatch ends without an outcome.
  enum class Proof { kNone, kRefused, kRestarted, kReopened };  // that the life which held it has ended
  void take_back(Turn& turn, std::uint64_t number);
  void take_back(Turn& turn, const std::vector<std::uint64_t>& numbers);
  void lose(Turn& turn, std::uint64_t number, Proof proof);
  void fail_killed(Turn& turn, const JobPtr& job, Millis exceeded_limit);
  void charge(Turn& turn, const JobPtr& job);
  void detach(const Now& now, Active& active, MonoTime until);
  void renew(const Now& now, Active& detached);
  void lose_sent(Turn& turn, Window& window, Proof proof);
  std::vector<std::uint64_t> unsent(const std::function<bool(const Window*)>& of) const;
  std::vector<std::uint64_t> detached_of(const NodeId& node) const;
  void drop_window(Turn& turn, Window& window, Proof proof);
  void check_leases(Turn& turn);

  // job_deliveries.cc
  void remember_worker(const NodeId& node, const NodeFacts& facts);
  void log_delivery(const Now& now, Job& job, DeliveryOutcome outcome, std::string_view error = {}) const;
  void log_interrupted(const Now& now, Job& job, DeliveryOutcome outcome, std::string_view why = {});
  void log_lost(const Now& now, const Active& active, Proof proof, bool is_crash);
  void log_resumed(Job& job, Dispatch& dispatch);

  // job_reach.cc. Each sentence is empty if there is nothing to say.
  struct Unreached {
    std::string why{};  // about the consumer that is worst off
    bool all = false;   // no other consumer could take a job
  };
  Contact contact(const NodeId& node) const;
  void check_reachability(Turn& turn);
  void check_reachability(Turn& turn, Window& window);
  void on_repeated_result(const NodeId& from);
  void lose_undelivered(Turn& turn, const Window& window);
  std::string why_unreached(const Window& window) const;
  std::string why_undelivered(std::uint64_t number) const;
  Unreached unreached_consumers(const LaneSet& lane_set) const;

  // job_reroute.cc
  static bool has_tried(const Tried& tried, const Window& window);
  static void mark_tried(Job& job);
  std::vector<Window*> untried(const Lane& lane, const Tried& tried, std::uint64_t refused = UINT64_MAX);
  bool reroute(Turn& turn, const JobPtr& job, BytesView error);
  Window* window_for_rerouted(const Now& now, const Lane& lane, const Job& job, Window& best);
  bool is_reroute_limit_reached(const Queue& queue) const;
  bool blocks_lane(const Now& now, const Lane& lane, Window& best);
  void await_untried(const Job& job, Lane& lane);
  const Rerouted* find_rerouted(std::uint64_t number) const;
  void return_to_lane(std::uint64_t number);
  void return_all_to_lanes();
  void review_rerouted();
  void review_rerouted(QueueNumber queue);
  std::string why_rerouted(const Rerouted& job);
  std::string why_rerouted(const Queue& queue) const;
  void count_rerouted(const Queue& queue, QueueScan::Sum& sum,
                      std::map<std::string, QueueScan::Sum, std::less<>>* topics = nullptr);

  // job_health.cc
  std::string worker_name(const NodeId& node) const;
  void count_outcome(Turn& turn, Window& window, const Job& job, const wire::JobDone& done,
                     const std::optional<NodeId>& failed_at);
  void witness_success(Turn& turn, const Window& well, const Job& job, std::uint64_t run,
                       const std::optional<NodeId>& failed_at);
  void pause_worker(Turn& turn, Window& window);
  void slow_worker(Turn& turn, Window& window, const Job& job, const wire::JobDone& done);
  void recall_from(Turn& turn, Window& window);
  void announce_resume(Turn& turn, Window& window, const char* why);
  void end_pauses(Turn& turn);
  std::string why_paused(const Window& window) const;
  std::string how_to_resume(const Window& window) const;
  std::string why_all_paused(const LaneSet& lane_set) const;  // empty unless that is so

  // job_lapse.cc
  void remember_lapsed(Turn& turn, const JobPtr& job, const Dispatch& dispatch);
  void forget_lapsed(const NodeId& node, Incarnation below);
  void resume_lapsed(Turn& turn, const NodeId& node);
  void resume_lapsed(Turn& turn, const NodeId& node, const wire::JobClaim& claim);

  // job_lend.cc. A `run` is the number of an active job.
  using Found = void (JobOwner::*)(Turn& turn, std::uint64_t run, const JobPtr& job);
  using Lenders = std::vector<std::pair<const Share*, const Window*>>;  // where waiting runs have their places
  void follow_wait(std::uint64_t run, const JobId& awaited);
  void look_for_awaited(Turn& turn, std::uint64_t run);
  Seized while_waiting(std::uint64_t run, Found use);
  void found_awaited(Turn& turn, std::uint64_t run, const JobPtr& job);
  void found_borrower(Turn& turn, std::uint64_t run, const JobPtr& job);
  void lend_places(Turn& turn);
  void keep_slots();
  void lend(Turn& turn, std::uint64_t run, const JobPtr& job);
  Window* window_for(const Lane& lane, const Lenders& lenders, const Tried& tried);
  void end_loans(std::uint64_t run);
  void end_wait(std::uint64_t run);
  void leave_waits(std::uint64_t run);

  // job_change.cc
  // `use` gets the job as it stands then, now or in a later turn, and may change it. kNotFound, kStore.
  void seize(Turn& turn, std::uint64_t number, bool payload, Seized use);
  void tell_seekers(const JobPtr& changed);
  Result<bool> change_one(Turn& turn, const JobPtr& job, call::ChangeJobs::How how, AddedBy by);
  bool drop_unless_begun(Turn& turn, Active& active);
  void end_waiting(Turn& turn, const JobPtr& job, JobState state, std::string why);
  void erase(Turn& turn, const JobPtr& job);
  Result<void> retry(Turn& turn, const JobPtr& job, AddedBy by);

  // job_news.cc
  void notify(Turn& turn, News::What what, const Job& job, const NodeId& runner = {}) {
    if (!listeners_.empty()) send_news(turn, what, job, runner);
  }
  void send_news(Turn& turn, News::What what, const Job& job, const NodeId& runner);

  // job_figures.cc
  std::string why_waits(const Lane& lane);
  void tell_why(std::vector<JobInfo>& jobs);
  QueueConsumer consumer_row(const Now& now, const Window& window) const;
  void list_consumers(const Now& now, const std::map<const Queue*, QueueInfo*>& infos, bool all);
  void find_age(Turn& turn, const std::shared_ptr<Viewing>& viewing,
                const std::optional<QueueScan::Oldest>& oldest, std::optional<Micros>& age);
  void continue_scan(Turn& turn);
  void report(Turn& turn, const QueueScan& scan, Viewed done);

  // job_metrics.cc
  void measure_oldest(Turn& turn, const std::shared_ptr<Scrape>& scrape, Queue& queue, std::uint64_t number);
  void end_scrape_step(const Now& now, Scrape& scrape);

  // invariants.cc
  void dispatch_invariants(std::uint64_t number, const Active& active) const;
  void stage_invariants() const;
  void place_invariants() const;
  void unfinished_invariants() const;
  void worker_invariants() const;

  Random& random_;
  const OwnerConfig config_;
  const Ended ended_;
  Publish publish_;
  FindContact find_contact_;
  Journal journal_;
  Lookups lookups_{journal_.segments()};
  MemoryJobs memory_jobs_;
  CallerIds ids_;
  std::unordered_map<std::uint64_t, std::list<std::shared_ptr<Adding>>> add_lines_;  // by Origin::line; none is empty
  UniqueKeys unique_{journal_};
  Queues queues_;
  Dispatcher dispatcher_{queues_};
  ReadAhead at_hand_;
  DelayedSet by_wall_, by_store_clock_, expiring_;
  std::map<std::uint64_t, DelayedSet::Entry> aside_;  // timers of which their jobs' records know nothing
  std::deque<std::pair<QueueScan, std::vector<Viewed>>> scans_;  // each with its callers
  QueueScan scrape_scan_{""};
  ByNumber<Sought> sought_;
  ByNumber<bool> sent_;  // to other owners, who have not answered; true: it has left its lane
  std::map<LaneNumber, std::uint64_t> sent_by_lane_;  // how many of them
  std::set<std::uint64_t> sent_failures_;
  RoomClaims claims_;
  std::optional<std::set<std::uint64_t>> changed_while_packing_;

  std::uint64_t life_ = 0;  // of tokens
  std::map<std::string, QueueNumber> window_names_;
  std::map<NodeId, ConsumingNode> nodes_;
  std::set<NodeId> listeners_;
  std::set<NodeId> unreachable_;  // consuming nodes that have been logged as such
  std::optional<Error> refusal_;
  ByNumber<Active> active_;
  std::map<std::uint64_t, JobPtr> lapsed_;  // queued jobs whose last consumer may still run them
  Waits waits_;
  SharedPlaces places_;
  std::map<QueueNumber, std::map<std::uint64_t, Rerouted>> rerouted_;  // by job number
  std::set<QueueNumber> reviews_due_;  // among these
  MonoTime workers_met_at_{};          // by then, the workers of the last life have connected again
  std::set<WindowKey> failing_;        // the consumers that may be paused, and some that have recovered
  MonoTime next_resume_ = kNever;
  bool lending_due_ = false;  // a borrower has been found, or a consumer may have given credit
  std::map<std::pair<NodeId, std::uint64_t>, MonoTime> detached_;   // until when, by consumer and job
  std::map<Level, Leaving> leaving_;                                // with this turn's batch
  std::size_t leaving_bytes_ = 0;
  std::uint64_t forgotten_ = 0;  // nodes, in this life
  std::vector<std::uint64_t> single_adds_;  // of this turn, ascending
  bool added_in_order_ = false;             // in this turn, to a group
  std::uint64_t synced_below_ = 0;          // of such jobs: their adds are on disk
  std::set<std::uint64_t> ordered_;         // active jobs whose consumers are told again and again
  MonoTime orders_at_ = kNever;
  std::size_t shortening_ = 0;  // jobs that are being read for that
  MonoTime shorten_at_{};       // not before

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
