// Peer: a whole node as one state machine. It composes membership, the owner's and the consumer's side of jobs, and
// calls, and hands each input to the part that owns it.
//
// Owned by a node (nodes/runtime) or by the simulator; called by one thread. Nothing blocks, reads a clock, or
// touches a socket or a disk: time comes in, actions go out. A turn: any number of inputs, then one end_turn(), whose
// output is carried out. Everything that the inputs of a turn changed is one commit, or several if it is large.
//
// Call tick() when next_timer() has come, after the input that was waiting; held_up() if the thread stood still.
// After a failed write there is no going on: end the Peer and open another on the reopened store.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/base/random.h"
#include "core/calendar/zone.h"
#include "core/job/job_intake.h"
#include "core/job/owner_options.h"
#include "core/member/membership.h"
#include "core/peer/add_parts.h"
#include "core/peer/allowance.h"
#include "core/peer/caller.h"
#include "core/peer/commit_gate.h"
#include "core/peer/desk.h"
#include "core/peer/event_port.h"
#include "core/peer/held_adds.h"
#include "core/peer/new_durables.h"
#include "core/peer/owner_choice.h"
#include "core/peer/ping_figures.h"
#include "core/peer/store_generation.h"
#include "core/queue/queue_table.h"
#include "core/schedule/redeclarer.h"
#include "core/turn/turn.h"
#include "core/wire/blob.h"
#include "core/wire/call.h"

namespace headrace {

class Porter;
class SharedSettings;
namespace job {
class JobOwner;
struct Job;
}  // namespace job
namespace outbox {
class Relay;
}
namespace schedule {
class Scheduler;
}

struct PeerConfig {
  NodeId id;
  Incarnation incarnation = 0;
  std::uint64_t seed = 0;                // of its random choices; a node draws it, a simulation sets it
  std::string name;
  std::string cluster = "default";
  std::string control_endpoint;
  std::string data_endpoint;
  std::vector<std::string> hosts{};      // these two as in wire::Description
  std::uint64_t loopback = 0;
  std::map<std::string, std::string> tags;
  std::vector<std::string> seeds;        // control endpoints to join through
  std::vector<std::string> remembered;   // of an earlier start
  std::string owner;                     // without a store: who takes durable calls; empty: the first seed that has one
  bool has_store = false;
  bool reopened = false;                 // by this process, after a failed write
  bool daemon = false;                   // somebody answers ServeCall
  job::OwnerOptions jobs{};
  unsigned cores = 1;
  unsigned parallel = 0;                 // of all its consumers together; 0: no limit
  std::uint64_t disk_bytes = 0;          // of the file system under its store; 0: not known
  Bytes place{};                         // of the store: at another than before it may be a copy
  bool moved = false;                    // ... but is none
  calendar::FindZone find_zone{};        // empty: it knows UTC alone
  std::shared_ptr<schedule::Declared::Own> declared{};  // by its program, also to Peers before this one
  Millis discovery{0};                   // within which nodes answer its beacon; 0: it has none
};

class Peer final {
 public:
  // `events` must outlive this.
  Peer(PeerConfig config, EventPort& events);
  ~Peer();

  // Once, first. `store` as it is; null without one. kStore.
  Result<void> open(const Now& now, const Snapshot* store);

  // --- Inputs from the world.
  // A frame that arrived. `client`: the routing id if it came from a client, else empty. `hold` keeps the bytes.
  void on_frame(const Now& now, wire::Lane lane, BytesView client, BytesView frame,
                const std::shared_ptr<const void>& hold);
  void on_commit(const Now& now, CommitNumber written, CommitNumber synced);
  void on_read(const Now& now, const Continuation& continuation);
  void on_job_ended(const Now& now, job::RunId run, JobEnd end, Nanos took);
  void on_job_notes(const Now& now, job::RunId run, job::Notes newer, std::uint64_t serial);
  void on_job_waiting(job::RunId run, bool waiting) { intake_.set_waiting(run, waiting); }
  void on_job_awaits(job::RunId run, const JobId& awaited) { intake_.set_awaited(run, awaited); }
  void on_refused(const Now& now, const NodeId& node);  // its connection was redialled and refused
  void on_heard_of(const Now& now, const NodeId& node, const std::string& endpoint);  // by its beacon
  void on_moved(const Now& now, const wire::Description& about);  // see Membership::moved()
  void on_client_gone(const Now& now, BytesView client);
  void held_up(const Now& now, Nanos duration);
  void set_room(bool room);  // the store takes new work
  void tick(const Now& now);

  // A call of this node's own program. Answered once by AnswerCall, at `deadline` at the latest; kNever: the answer
  // takes as long as the store does. Adds get an id here unless they bring one.
  void ask(const Now& now, CallNumber number, call::Any call, MonoTime deadline);
  void forget_call(CallNumber number);

  job::ConsumerNumber add_consumer(const Now& now, job::ConsumerConfig config);
  void stop_consumer(const Now& now, job::ConsumerNumber consumer);
  // What this node's event plane holds registered, as an advert's part.
  void set_registrations(const Now& now, Bytes registrations);

  // Durable registrations of this node, which has a store: whether one has its callback, and what came of HandleRows.
  void attend(const std::string& name, bool there);
  void on_rows_handled(const std::string& name, std::uint64_t count, std::optional<std::string> error);
  // A plain event for one of them, as an EventRow. Answered by AnswerCall when it is written.
  void hear_plain(const Now& now, CallNumber number, const std::string& name, BytesView row);

  void client_event(std::uint64_t subscription, const wire::ClientEventMessage& event);
  // What became of a ClientPublish or a ServeCall. `rows` go to the store with this turn; the client hears of it once
  // they are on disk.
  void served(Ticket ticket, const Result<Bytes>& body, const WriteBatch& rows = {});
  // Of the event plane, to a node on the control lane.
  void send_event_control(const NodeId& to, Bytes message);

  // Hands back what has not started and takes no more. Then, when idle() or in need: leave(), which hands back what
  // still runs.
  void stop_consuming(const Now& now);
  // Of a consumer that is stopped, or after WithdrawJobs: runs that were handed over and will never begin.
  void not_started(const Now& now, const std::vector<job::RunId>& runs);
  bool idle() const;
  bool relayed(const Now& now) const;  // durable events and jobs are at all destinations that take them
  bool inboxes_empty(const Now& now) const;  // ... and handled here, as far as can be
  bool told() const { return intake_.told(); }  // owners know how the jobs that it ran have ended
  bool knows_consumers(const Now& now) const;  // well enough for leave() to warn of the jobs that stay here
  void leave(const Now& now);

  // --- Once after the inputs of a turn.
  TurnOutput end_turn(const Now& now);
  MonoTime next_timer(const Now& now) const;

  // --- What it knows.
  bool ready() const { return membership_.ready() || generation_.is_superseded(); }
  std::size_t live_members() const { return membership_.live(); }  // this one included
  std::vector<Member> members(const Now& now) const;
  bool queues_refuse_adds() const;  // some may, with a store
  const PeerConfig& config() const { return config_; }
  const job::JobIntake& intake() const { return intake_; }
  const job::JobOwner* owner() const { return owner_.get(); }
  const SharedSettings* settings() const { return settings_.get(); }
  const outbox::Relay* relay() const { return relay_.get(); }
  std::uint64_t bad_frames() const { return bad_frames_; }
  std::uint64_t unknown_kinds() const { return unknown_kinds_; }
  std::uint64_t strange_mail() const { return strange_mail_; }

  // The store has failed: what becomes of the calls that wait. Adds that were taken are unknown, others were not done.
  std::vector<AnswerCall> abandon(const Error& why);

 private:
  struct Pieces {
    wire::BlobAssembler blobs;
    MonoTime piece_at{};                           // the last one came
  };
  struct Client {
    MonoTime heard{};
    std::map<std::uint64_t, std::uint64_t> subscriptions;  // the client's number to ours
  };

  Turn& at(const Now& now) { return turn_.at(now); }
  void resume(const Now& now);

  // peer_members.cc
  Now by_clock_of(const NodeId& node, const Now& now) const;
  void follow_membership(const Now& now);
  void follow(const Now& now, SendMember& send);
  void follow(const Now& now, const MemberChanged& change);
  void follow(const Now& now, const MemberRestarted& restart);
  void follow(const Now& now, const AdvertChanged& change);
  void note_known_by(const NodeId& sender, Incarnation life);
  void reach(const NodeId& node, bool moved = false);
  void publish_advert(const Now& now);
  void remember_peers();

  // peer_mail.cc
  void on_client_mail(const Now& now, BytesView client, BytesView message);
  void on_node_mail(const Now& now, const NodeId& from, Incarnation life, BytesView message);
  bool on_job_mail(const Now& now, const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);
  bool take_blob(const Now& now, const Bytes& source, wire::Reader& in);
  std::optional<Bytes> payload_of(const Bytes& source, const wire::PayloadRef& ref);

  // peer_calls.cc
  bool on_call(const Now& now, Caller caller, wire::Kind kind, wire::Reader& in, const Bytes& source);
  void begin(const Now& now, Caller caller, call::Any call, MonoTime deadline);
  void ask_own(call::Any call, std::function<void(const Answer&)> then);
  Result<void> admit(Caller::Kind caller, const call::Any& call) const;
  void close_call(Ticket ticket, Result<Answer> answer, const After& after = {});
  void reply(const Caller& caller, const Result<Bytes>& body, const After& after = {});
  void check_calls(const Now& now);
  void overdue(const Now& now, Ticket ticket);

  // Each call of core/call. What they were asked is theirs to take.
  void serve(const Now& now, Ticket ticket, call::Hello& call);
  void serve(const Now& now, Ticket ticket, call::AddJobs& call);
  void serve(const Now& now, Ticket ticket, call::AddPart& call);
  void serve(const Now& now, Ticket ticket, call::GetJob& call);
  void serve(const Now& now, Ticket ticket, call::FindJobs& call);
  void serve(const Now& now, Ticket ticket, call::WaitJob& call);
  void serve(const Now& now, Ticket ticket, call::ChangeJobs& call);
  void serve(const Now& now, Ticket ticket, call::ChangeQueue& call);
  void serve(const Now& now, Ticket ticket, call::ViewQueues& call);
  void serve(const Now& now, Ticket ticket, call::ListMembers& call);
  void serve(const Now& now, Ticket ticket, call::ListRegistrations& call);
  void serve(const Now& now, Ticket ticket, call::Publish& call);
  void serve(const Now& now, Ticket ticket, call::Subscribe& call);
  void serve(const Now& now, Ticket ticket, call::Unsubscribe& call);
  void serve(const Now& now, Ticket ticket, call::ChangeSetting& call);
  void serve(const Now& now, Ticket ticket, call::ReadSettings& call);
  void serve(const Now& now, Ticket ticket, call::KeepRegistration& call);
  void serve(const Now& now, Ticket ticket, call::ListKept& call);
  void serve(const Now& now, Ticket ticket, call::RemoveKept& call);
  void serve(const Now& now, Ticket ticket, call::Transact& call);
  void serve(const Now& now, Ticket ticket, call::Declare& call);
  void serve(const Now& now, Ticket ticket, call::ViewOutbox& call);
  void serve(const Now& now, Ticket ticket, call::ChangeOutbox& call);
  void serve(const Now& now, Ticket ticket, call::MoveQueue& call);
  void serve(const Now& now, Ticket ticket, call::HandOver& call);
  void serve(const Now& now, Ticket ticket, call::FindIds& call);
  void serve(const Now& now, Ticket ticket, call::ChangeSchedule& call);
  void serve(const Now& now, Ticket ticket, call::ViewSchedules& call);

  // peer_schedules.cc
  Result<void> open_scheduler(const Snapshot& store);
  void tell_scheduler(const NodeId& member, bool restarted = false);
  void follow_schedules(const Now& now);
  bool knows_declarations(const Now& now) const;
  void stop_anywhere(const JobId& job);
  void make_change(Ticket ticket, const call::ChangeSchedule& call);
  void pass_on_warning(Ticket ticket, BytesView answer);

  // peer_declarations.cc
  void follow_declarations(const Now& now);

  // peer_travel.cc
  Result<void> open_porter(const Snapshot& store);
  Error has_retired() const;
  void follow_whereabouts();
  bool hold_add(Ticket ticket, call::Any& call);  // false: the call is to be served now
  void follow_hand_over(const Now& now);
  void left(const job::Job& job, const NodeId& to);
  void make_change(Ticket ticket, const call::MoveQueue& call);
  void make_change(Ticket ticket, const call::HandOver& call);

  // peer_durable.cc
  Result<void> open_relay(const Now& now, const Snapshot& store);
  void follow_durables(std::string_view prefix);
  void follow_durable(const std::string& name);
  void follow_conditions();
  void follow_relay(const Now& now);
  void make_change(Ticket ticket, const call::Declare& call);
  void make_change(Ticket ticket, const call::ChangeOutbox& call);

  // peer_generation.cc
  Result<void> open_generation(const Now& now, const Snapshot& store);
  void follow_generation_record(const std::string& name);
  void record_generation();
  void follow_generation(const Now& now);
  bool adds_wait(const Now& now) const;
  bool hold_early_add(const Now& now, Ticket ticket, call::Any& call);
  void stand_down(const Now& now);
  Error superseded() const;

  // peer_stranded.cc
  void warn_of_stranded_jobs();

  // peer_served.cc
  void drop_silent_clients(const Now& now);

  // peer_jobs.cc
  void add_here(const Now& now, Ticket ticket, call::AddJobs add);
  void ended(const job::Job& job);
  void look_at(const Now& now, Ticket ticket, const JobId& id, bool payload = false);
  bool owns(const NodeId& owner) const { return owner_ && (owner.is_zero() || owner == config_.id); }
  void follow_listening();

  // peer_queues.cc
  job::QueueTablePtr read_queues();
  void follow_records(const Now& now);
  void follow_queues(const Now& now);
  void look_at_backlog(const Now& now);
  void tell_backlog(const Now& now);
  std::vector<OwnerInfo> owners(const Now& now) const;
  void make_change(Ticket ticket, const call::ChangeQueue& call);

  // peer_owner.cc
  void on_reply(const Now& now, wire::Reader& in, const Bytes& source);
  void forward(const Now& now, Ticket ticket, call::Any question, const NodeId& to = {});
  void seek(const Now& now, Ticket ticket, call::Any question, const JobId& job);
  void seek_on(const Now& now, Ticket ticket, const Error& not_found);
  void is_away(const Now& now, Ticket ticket);
  NodeId any_owner();
  bool is_live(const NodeId& node) const;
  bool is_as_released(const NodeId& node) const;
  Error why_not_asked() const;
  void send_adds(const Now& now);
  void follow_owners(const Now& now);
  void resume_calls(const Now& now);
  void ask_owner(const Now& now, Ticket ticket);
  void send_call(const Now& now, Ticket ticket);
  void part_arrived(const Now& now, Ticket ticket, BytesView body);
  void ask_again(const Now& now, Ticket ticket);

  // peer_wait_cause.cc
  std::string wait_cause(const Desk::Entry& call) const;
  std::string no_answer(const Desk::Entry& call) const;
  void tell_wait_cause(const Desk::Entry& call);
  void on_wait_cause(const NodeId& from, wire::Reader& in);

  // peer_settings.cc
  Result<void> open_settings(const Now& now, const Snapshot& store);
  void make_changes(const Now& now);
  void tell_settings(const Now& now, const NodeId& member);
  void make_change(Ticket ticket, const call::ChangeSetting& call);

  PeerConfig config_;
  EventPort& events_;
  Random random_;
  Membership membership_;
  job::JobIntake intake_;
  std::unique_ptr<job::JobOwner> owner_;  // with a store
  std::unique_ptr<SharedSettings> settings_;  // likewise
  std::unique_ptr<outbox::Relay> relay_;      // likewise
  std::unique_ptr<Porter> porter_;            // likewise
  schedule::Declared declared_;
  schedule::Redeclarer redeclarer_{config_.id, declared_};
  std::unique_ptr<schedule::Scheduler> scheduler_;  // with a store
  std::vector<std::pair<Ticket, call::ChangeSchedule>> schedule_changes_;  // that wait for a view
  MonoTime tell_declared_at_ = kNever, prune_at_{};
  bool closing_ = false;
  bool jobs_travel_ = false;                  // in this cluster: an id does not tell the owner
  bool retired_ = false;
  bool holds_adds_ = false;                   // for a hand-over
  HeldAdds held_adds_;
  std::vector<NodeId> succeeds_;              // see NodeAdvert
  std::vector<std::pair<Ticket, call::Transact>> for_view_;  // one that requires destinations, and all behind it
  NewDurables new_durables_;  // without a store
  MonoTime opened_{};
  // That wait until this node has heard from another.
  using Change = std::variant<call::ChangeSetting, call::ChangeQueue, call::Declare, call::ChangeOutbox, call::MoveQueue,
                              call::HandOver>;
  std::vector<std::pair<Ticket, Change>> changes_;
  struct {
    MonoTime look_at{};
    std::optional<std::pair<std::uint64_t, std::uint64_t>> seen;  // unfinished and dispatched then
    std::optional<WallTime> since;
  } backlog_;  // as the other owners are told
  bool hears_jobs_ = false;
  StoreGeneration generation_;
  std::optional<std::uint64_t> stated_generation_;
  std::vector<std::pair<Ticket, call::Any>> early_adds_;  // that wait while the node asks for its generation
  MonoTime adds_wait_until_ = kNever;
  CommitGate gate_;

  Turn turn_;
  AfterQueue<Continuation> later_;
  bool resumes_ = false;  // some of these need not wait
  Allowance for_adds_, for_results_;
  Bytes registrations_;
  bool advert_due_ = false;
  bool members_changed_ = false;
  std::map<NodeId, PingFigures> pings_;
  MonoTime held_up_at_ = MonoTime::min();
  bool was_ready_ = false;
  bool room_ = true;

  Desk desk_;
  AddParts parts_;
  std::map<Bytes, Client> clients_;
  std::unordered_map<std::uint64_t, std::pair<Bytes, std::uint64_t>> subscriptions_;  // ours to client and its number
  std::uint64_t last_subscription_ = 0;
  std::map<Bytes, Pieces> blobs_;  // by source
  MonoTime next_client_check_ = kNever;
  OwnerChoice owner_choice_{membership_, config_.owner, config_.seeds};
  std::set<NodeId> newly_reachable_;  // in this turn: calls to them are sent again
  bool had_view_ = false;

  std::uint64_t bad_frames_ = 0;
  std::uint64_t unknown_kinds_ = 0;
  std::uint64_t strange_mail_ = 0;        // for another node or life, or of no member
};

}  // namespace headrace
