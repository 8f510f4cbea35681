// JobTransfer: moves jobs to the owner where they belong: to the home of their queue, from there to
// the next home, or to the successor (`heir`) of a node that leaves. It decides which queues may
// dispatch here. The jobs of any other queue are packed into transfer batches, normally once none
// of them is running, and are sent over a stream.
//
// At most one batch is in flight for each queue and for each target node. So no later batch can
// overtake a refused one, and one number tells each sender what a retired node has accepted.
//
// A stored batch that cannot be read stays in flight, and so stops all transfers to its target,
// until an operator drops the batch or the target is gone for good.
//
// Owned by the StoreEngine. One thread. Only open() blocks.
#pragma once

#include "core/engine/placement_table.h"
#include "core/engine/store_mover.h"
#include "core/engine/succession/add_inquiries.h"
#include "core/engine/succession/id_hand_over.h"
#include "core/engine/succession/order_waits.h"
#include "core/engine/succession/owed_work.h"
#include "core/engine/succession/place_holds.h"
#include "core/engine/tombstone_sweeper.h"
#include "core/job/owner/job_owner.h"
#include "core/job/queues/pack_order.h"
#include "core/outbox/relay.h"

namespace headrace {

// A home's reason to refuse jobs.
inline constexpr const char* kRefusedAtMaxLength = "the queue is at its max_length";

class JobTransfer final : private outbox::Relay::Carrier {
 public:
  struct Parts {
    job::JobOwner& owner;
    job::JobIntake& intake;
    outbox::Relay& relay;
    SharedSettings& settings;
    PlacementTable where;
    std::function<void(const job::Job& job, const NodeId& to)> left;
    OwnerCalls calls;
    bool is_set = false;  // This is the node of a replica set.
  };
  // The progress of a queue's waiting jobs towards the owner that keeps this node's jobs.
  struct Departure {
    enum class State : std::uint8_t {
      kDone,
      kMoving,
      kBehindRuns,  // They leave when the queue's running jobs have finished.
      kStalled,     // The home of their cluster queue is another node, which takes no jobs now.
    };
    State state = State::kDone;
    std::string trouble{};
  };

  JobTransfer(NodeId self, Parts parts) : self_(self), parts_(std::move(parts)) {}
  // Call once, after the parts have opened. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  void reconsider() { plan_at_ = {}; }  // Call when records, members or conditions have changed.
  void on_queues_changed();
  void on_fence(const Now& now, const job::Fence& fence);
  void plan(Turn& turn);  // Call before the owner dispatches.
  void end_turn(Turn& turn);
  MonoTime next_timer() const {
    return std::min({plan_at_, send_at_, sweep_at_, inquiries_.next_timer()});
  }

  const PlacementTable& where() const { return parts_.where; }
  // Fails with kStore if the batch in flight to `to` cannot be read.
  Result<void> check_batch(const NodeId& to) const;
  bool idle() const;  // No job is ready to go to a node that would accept it.

  // job_transfer_wishes.cc. Callers repeat these calls until the Headway names nothing to wait for.
  Result<void> give_home(const std::string& queue);
  Result<Headway> move(const call::MoveQueue& call);
  Result<Headway> hand_over(Turn& turn, const call::HandOver& call);
  bool has_heir() const { return leaving_ && leaving_->begun; }
  bool is_leaving() const { return leaving_.has_value(); }
  void name_heir(call::FindAdds::Found& found) const;  // For an answer about unique keys.
  NodeId leaves_to() const { return has_heir() ? leaving_->heir : NodeId{}; }
  // A hand-over is sending its last jobs, and new ones must wait for its end.
  bool holds_adds() const { return attempt_ && attempt_->holds_adds; }

  // job_transfer_standing.cc. Call once a turn.
  void keep_jobs_at(const OwedWorkRecord::Situation& situation);
  // This node has stopped using the set, whose jobs must finish before later jobs of their keys.
  void await_jobs_of(Turn& turn, const NodeId& set);
  // Call at the end of each turn. Returns true when one of the next two answers has changed.
  bool end_first_hand_over(Turn& turn);
  bool has_handed_over(const NodeId& owner) const;
  bool may_forward_adds(const NodeId& owner) const;  // New jobs cannot overtake earlier ones.
  std::string why_not_handed_over() const { return standing_.awaited; }
  // The replica set to which everything in this store moves now, or zero.
  NodeId set_that_takes_store() const {
    return standing_.set_is_there ? standing_.owner : NodeId{};
  }
  Departure departure(const Now& now, const job::Queue& queue) const;
  bool keys_must_follow(const Now& now);
  bool owes_ids() const;  // A new set still lacks IDs of this store.
  const IdHandOver& ids() const { return ids_; }
  std::uint64_t inherited_below() const { return inherited_below_; }
  AddInquiries& inquiries() { return inquiries_; }
  StoreMover& mover() { return mover_; }

  void invariants() const;  // See core/base/invariant.h.

 private:
  using Purpose = job::TransferLabel::Purpose;
  // Where a queue's jobs go from this node. `to` is zero if they stay.
  struct Aim {
    std::string halt{};  // Why the queue dispatches nothing here.
    NodeId to{};
    Purpose purpose = Purpose::kToHome;
  };
  // The progress of sending one queue's jobs to their target.
  struct Route {
    Aim aim{};
    const job::Queue* queue = nullptr;
    std::uint64_t end = UINT64_MAX;  // A move packs the jobs below this number. Later ones follow.
    bool open = false;
    job::PackOrder order{};
    std::optional<job::PackOrder> before_transfer{};  // `order` before the batch in flight.
    std::string last_key{};
    std::string trouble{};
    Millis pause{};
    MonoTime retry_at{};
    MonoTime passes_at = kNever;    // From then on, waiting jobs leave although other jobs run.
    std::uint64_t passed_runs = 0;  // The most jobs that were running while `order` advanced.
    bool caught_up = false;         // All jobs that could leave have left, at least once.
    bool overtakes = false;         // The loss of the order has been logged.
  };
  // The permanent hand-over to the owner that keeps this node's jobs, such as a replica set.
  struct StandingHandOver {
    NodeId owner{};
    bool is_new = false;        // The first hand-over to `owner` was not over at the start.
    std::uint64_t records = 0;  // `owner` needs the shared records up to this counter.
    bool shared = false;        // `owner` has those records.
    bool set_is_there = false;  // `owner` is a replica set that takes jobs, and has the records.
    MonoTime shared_at = kNever;
    MonoTime ids_awaited_until = kNever, ids_expire_at = kNever;
    std::uint64_t ids_record = 0;  // The counter of the complete StayingIds.
    bool has_ids = false;          // `owner` has that record, and the IDs of the finished jobs.
    bool jobs_left = false;        // The first waiting jobs have left.
    bool done = false;             // Everything that new jobs must not overtake has left.
    bool forwards_adds = false;    // The rest is owed to a set, which keeps the order itself.
    std::string awaited{};         // What is still here, until `done` is set.
  };
  struct UnderWay {
    job::TransferLabel label;
    std::vector<job::JobPtr> jobs{};
    bool is_known = true;     // False if the batch was already unreadable at the start.
    bool has_logged = false;  // That the batch is unreadable.
  };
  // Exists while this node hands its jobs over in order to leave. `heir` is the successor.
  struct Leaving {
    NodeId heir{};
    std::uint64_t records = 0;  // The successor needs the shared records up to this counter.
    bool begun = false, emptied = false;
    bool retires = false;
  };
  // From the first call of a hand-over to its end.
  struct Attempt {
    std::uint64_t first_late = 0;  // The number of the first job that was added during the attempt.
    std::uint64_t progress = 0;    // Counts the transfers that have brought the end nearer.
    bool chases = false;  // The attempt has had to send work that was added after it began.
    bool drains = true;   // The time that the caller has given to running jobs is not over.
    bool was_empty = false;
    bool holds_adds = false;
  };
  struct Arrival {
    outbox::Rows rows;
    std::uint64_t number = 0;
  };
  struct Until {
    std::uint64_t version = 0;
    MonoTime time{};
  };

  // job_transfer_plan.cc
  NodeId heir() const { return has_heir() ? leaving_->heir : standing_heir(); }
  bool must_await_leases(const Now& now);
  Home mend_home(Turn& turn, const job::QueueSpec& queue);
  void set_home(Turn& turn, const std::string& queue, const Home& home);
  Aim aim_of(const Now& now, const job::QueueSpec& queue, const Home& home);
  Aim aim_at_home(const Now& now, const job::QueueSpec& queue, const Home& home);
  std::string awaited(const job::QueueSpec& queue, const Home& home) const;
  void follow(Turn& turn, const job::QueueSpec& queue);
  bool move_has_failed(const std::string& queue, const Home& home) const;

  // job_transfer_arrivals.cc
  void on_rows(Turn& turn, const NodeId& from, outbox::Rows rows) override;
  void deliver(Turn& turn, const NodeId& from, const outbox::Rows& rows,
               job::TransferBatch transfer);
  bool holds_rows_of(const NodeId& from) const override { return arrivals_.contains(from); }
  std::optional<outbox::Refusal> take_transfer(Turn& turn, BytesView row) override;
  void rank_arrival(const job::QueueSpec& queue, job::TransferBatch& transfer) const;
  std::string why_refused(const Now& now, const job::TransferBatch& transfer);

  // job_transfer.cc
  static std::optional<job::TransferBatch> read_batch(BytesView row);
  void settled(Turn& turn, const NodeId& to, const std::optional<std::string>& refusal) override;
  void settle_unanswered(Turn& turn);
  void advance(Turn& turn, const std::string& queue, Route& route);
  bool keeps_order(Turn& turn, Route& route);
  void sort_places(Turn& turn, const Route& route);
  void pack(Turn& turn, const Route& route);
  void send_held_jobs(Turn& turn, const std::string& queue, std::vector<std::uint64_t> jobs);
  void send_for_mover(Turn& turn, const job::TransferLabel& label, const Bytes& row);
  void finish_move(Turn& turn, const std::string& queue, Route& route);
  void packed(Turn& turn, Route& route, job::TransferSelection packing);
  void send(Turn& turn, Route& route, std::vector<job::PackedJob> jobs,
            std::vector<job::TransferredKey> keys = {}, bool ahead = false);
  void put_off(const Now& now, Route& route, std::string why);

  // job_transfer_standing.cc
  NodeId standing_heir() const;
  void prepare_standing(Turn& turn);
  bool is_standing(const Aim& aim) const;
  // The set that this node uses waits for jobs that a failed dissolution has left here.
  std::optional<OrderWait::Stage> awaited_by_set() const;
  bool may_pass_runs(const Now& now, Route& route);
  bool has_first_jobs(const job::QueueSpec& spec) const;
  std::string first_jobs_here() const;
  void review_owed_work(const Now& now);
  bool leaves_order_to_set() const;
  bool send_ids_to_set(Turn& turn);
  void expire_staying_ids(const Now& now);
  void aim_mover();
  bool may_advance_mover() const;

  // job_transfer_wishes.cc
  Result<void> begin_move(const job::QueueSpec& queue, const Home& home,
                          const call::MoveQueue& call);
  Result<Headway> cancel_move(const std::string& queue);
  bool may_undo(const Home& home) const;
  Result<void> undo_move(const std::string& queue, const Home& home);
  void count_handed_over(const std::vector<job::JobPtr>& jobs);
  void follow_dissolution(Turn& turn);
  Result<std::string> choose_heir(const Now& now, const call::HandOver& call);
  NodeId find_heir(const std::string& wanted) const;
  std::string what_is_left() const;
  std::string what_follows_jobs(Turn& turn);
  std::string events_left(const Now& now) const;
  Result<std::string> leave_on(Turn& turn, const call::HandOver& call);

  const NodeId self_;
  Parts parts_;
  TombstoneSweeper sweeper_{parts_.owner, parts_.where, parts_.calls};
  OrderWaits waits_{self_, parts_.owner, parts_.where, parts_.settings};
  PlaceHolds holds_{self_, parts_.owner, parts_.where, parts_.settings};
  OwedWorkRecord owed_{self_, parts_.where};
  OwingHosts owing_{self_, parts_.where};
  RemotePlaces places_{self_, parts_.owner, parts_.where, owing_};
  AddInquiries inquiries_{self_, parts_.is_set, parts_.where, places_, owing_, parts_.calls};
  IdHandOver ids_{parts_.owner, parts_.calls};
  StoreMover mover_{self_, parts_.owner, parts_.relay,
                    HistoryMover(parts_.owner, parts_.where, parts_.calls),
                    [this](Turn& turn, const job::TransferLabel& label, const Bytes& row) {
                      send_for_mover(turn, label, row);
                    }};
  std::map<std::string, Route> routes_;                  // By queue.
  std::map<std::string, job::QueueSpec::Shape> shapes_;  // The routes were made for these shapes.
  std::map<NodeId, UnderWay> under_way_;
  std::map<NodeId, Arrival> arrivals_;  // By sender. The IDs of these batches are being looked up.
  std::uint64_t last_arrival_ = 0;
  std::set<NodeId> unreadable_senders_;  // Their last batch was unreadable, which has been logged.
  std::optional<job::TransferBatch> offered_, taken_;  // Set only during deliver().
  std::map<std::string, Until> fenced_, leases_;       // By queue.
  std::optional<Leaving> leaving_;
  std::optional<Attempt> attempt_;
  StandingHandOver standing_;
  bool dissolves_ = false;        // This set has begun a hand-over, perhaps at an earlier primary.
  MonoTime resumes_by_ = kNever;  // Unless that hand-over has gone on by then, it is over.
  std::set<std::string> bequeathed_;  // The queues whose moves were begun for a hand-over.
  std::uint64_t handed_over_ = 0;
  std::uint64_t inherited_below_ = parts_.owner.next_number();  // Later jobs were added here.
  std::string served_;                                          // The queue that was packed last.
  bool mover_is_next_ = false;  // Steady adds must not keep the mover from sending.
  enum class Read : std::uint8_t { kNone, kUnderWay, kOutdated } read_ = Read::kNone;
  MonoTime plan_at_{}, send_at_ = kNever, sweep_at_ = kNever;
};

}  // namespace headrace
