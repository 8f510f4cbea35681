// Relay: the durable events of one node with a store. The Relay routes published events into a
// Stream for each registration, and puts arriving events into the Inboxes of this node.
//
// The StoreEngine owns the Relay, and reports members and shared records to it. One thread. Only
// open() blocks.
#pragma once

#include <memory>
#include <set>

#include "core/base/metric_list.h"
#include "core/call/activity_calls.h"
#include "core/call/durable_calls.h"
#include "core/outbox/inbox.h"
#include "core/outbox/marks.h"
#include "core/outbox/recent_ids.h"
#include "core/outbox/retained_rows.h"
#include "core/outbox/stream.h"
#include "core/outbox/unrouted.h"

namespace headrace::outbox {

class Relay final : private Marks::Taker {
 public:
  struct Config {
    NodeId self;
    std::string name;
    std::uint64_t seed = 0;
    Micros time{};  // by the store's clock
    std::uint64_t disk_bytes = 0;
    bool reopened = false;  // The same process had the store open before, so it did not crash.
    // Passes a synced event to best-effort registrations. No depth: retained before this start.
    std::function<void(const EventRow&, std::optional<unsigned> depth)> stored;
    // Whether `stored` would now offer the event to a best-effort registration.
    std::function<bool(const EventRow&)> has_listener = [](const EventRow&) { return false; };
  };
  struct Conditions {
    bool view = false;  // SharedSettings::up_to_date()
    bool room = true;
    bool held = false;
    bool lacks_record = false;  // An advert names a record that has not arrived.

    bool routes() const { return view && !lacks_record; }
    bool operator==(const Conditions&) const = default;
  };

  // Sends and receives transferred jobs, over one stream to each node (kTransfers).
  class Carrier {
   public:
    virtual ~Carrier() = default;
    // Rows that have arrived. The carrier passes them to take_rows(), now or in a later turn.
    virtual void on_rows(Turn& turn, const NodeId& from, Rows rows) = 0;
    virtual bool holds_rows_of(const NodeId& from) const = 0;
    virtual std::optional<Refusal> take_transfer(Turn& turn, BytesView row) = 0;
    virtual void settled(Turn& turn, const NodeId& to,
                         const std::optional<std::string>& refusal) = 0;
  };

  Relay(MonoTime now, Config config);
  ~Relay() override;
  // Call this once, before anything else. kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  void set_conditions(const Conditions& conditions);
  const Conditions& conditions() const { return conditions_; }
  // Reports that a member has joined, restarted or gone.
  void meet(const NodeId& node, bool there);
  // An empty `record` removes the registration, and drops its pending events.
  void set_registration(Turn& turn, const NodeId& node, const std::string& name,
                        std::optional<DurableRecord> record);
  const Registrations& registrations() const { return registrations_; }
  bool has_destination(const EventRow& event) { return !registrations_.route(event).to.empty(); }
  // This node's registrations whose `count` has run out.
  std::vector<std::string> take_spent() { return std::exchange(spent_, {}); }

  // Decides what becomes of an event that needs a durable registration and matches none.
  enum class Source : std::uint8_t {
    kCaller,  // The event is refused.
    kTable,   // A relay's row, whose writer cannot be told. The event is kept.
    // A handler, a schedule or an alarm. The event is kept, unless a best-effort registration
    // listens. These rows are never repeats, and a full disk is fine.
    kJob,
  };
  bool lacks_match(const EventRow& event) const;  // By the registrations that are known so far.
  // All or none: kNotFound, kFull. Retained events count against the share of `holder`: see Shares.
  Result<std::vector<Stored>> publish(Turn& turn, const std::vector<BytesView>& rows,
                                      Source source = Source::kCaller,
                                      std::string_view holder = {});
  // Returns the batch that commits all changes so far. The caller writes it in this turn.
  WriteBatch seal(Turn& turn);
  // Returns false if the kind is unknown. A malformed message makes `in` fail.
  bool receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in,
               const call::Join& join);

  // Call right after open(). Returns the last pending row for each node, empty if damaged. kStore.
  Result<std::map<NodeId, Bytes>> carry_for(Carrier& carrier, const Snapshot& store);
  void take_rows(Turn& turn, const NodeId& from, const Rows& rows) {
    marks_.on_rows(turn, from, rows);
  }
  Stream& transfers_to(const NodeId& node) {
    return add_stream({{LineName::Kind::kStream, node, kTransfers}});
  }
  std::vector<std::uint64_t> receipts() const { return marks_.receipts(kTransfers); }

  // relay_moves.cc
  std::uint64_t events_to_move() const;
  // Reads the next events of a stalled stream, or else the next DEAD events. Returns false if there
  // are none. `packed` gets no bytes if the read has found nothing.
  bool pack_events(Turn& turn, std::function<void(Turn&, Bytes)> packed);
  static bool can_read_events(BytesView events);
  // After send_events(), call part_with_events() if the other store took them, or keep_events().
  void send_events(BytesView events);
  void part_with_events(Turn& turn, BytesView events);
  void keep_events();
  std::string take_events(Turn& turn, BytesView events);  // Returns why they are refused.

  Inbox& inbox(const std::string& name);
  // Offers a best-effort event to a durable registration of this node. An empty `row` stands for
  // an event that is too large.
  void hear_plain(Turn& turn, const std::string& name, BytesView row);
  void leave(Turn& turn);  // For a shutdown. Callbacks that still run do not count as crashes.
  std::uint64_t unrouted() const { return unrouted_->pending(); }
  bool callbacks_idle() const;
  bool streams_idle() const;  // Every stream is empty or stalled.
  bool inboxes_idle() const;  // Every inbox is empty or stalled.

  // relay_operations.cc
  OutboxInfo info(MonoTime now, const std::string& only = {}) const;
  void metrics(MetricList& out) const;
  void count_links(call::LinkTotals& links) const;
  TopicCounters& topics() { return topics_; }  // Counts the durable events that inboxes accept.
  void look(Turn& turn, const call::ViewOutbox& call, std::function<void(Result<Bytes>)> seen);
  // Except kRemove and kReplay.
  void change(Turn& turn, const call::ChangeOutbox& call, Line::Counted done);
  void replay(Turn& turn, const call::ChangeOutbox& call, Inbox::Replayed done);

  void end_turn(Turn& turn);
  MonoTime next_timer() const;

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Pass {  // One call of relay_once().
    std::vector<std::pair<Stream*, Number>> until;
    std::uint64_t sent_before = 0;
    Line::Counted done;
  };

  Stream& add_stream(const FoundLine& found);
  Inbox& add_inbox(const FoundLine& found);
  void bound(Line& line) const;
  std::string_view closed(const NodeId& from, const std::string& name,
                          std::uint64_t generation) const override;
  std::optional<Refusal> take(Turn& turn, const std::string& name, BytesView row) override;
  void skipped(Turn& turn, const NodeId& from, const std::string& name,
               std::uint64_t rows) override;
  void diverged(Turn& turn, const NodeId& from, const std::string& name,
                const Rejoin& rejoin) override;

  // relay_moves.cc
  bool may_move(const Stream& stream) const;
  bool has_dead_to_move(const Stream& stream) const;
  void set_moving(Stream* stream);
  bool pack_dead(Turn& turn, std::function<void(Turn&, Bytes)> packed);
  Stream* find_stream(const NodeId& node, const std::string& name) const;

  // relay_forward.cc
  struct Forward;
  void tell_namesakes(Turn& turn, Stream& stream);
  Result<Stream*> registered_stream(const std::string& destination) const;
  Result<void> check_forward(const Stream& from, const Stream& to) const;
  void forward(Turn& turn, const call::ChangeOutbox& call, Line::Counted done);
  void forward_page(Turn& turn, Forward forward);

  // relay_publish.cc
  Result<void> check(const Now& now, const std::vector<BytesView>& rows, Source source,
                     std::string_view holder);
  Result<void> check_route(const EventRow& event, const Registrations::Route& route, Source source);
  void tell_stored(Turn& turn);

  // relay_operations.cc
  DestinationInfo info_of(const Line& line, MonoTime now) const;
  std::vector<Line*> named(const std::string& destination) const;
  std::uint64_t drop_unreadable_transfers(Turn& turn);
  void begin_pass(Line::Counted done);
  void end_passes(Turn& turn);

  const Config config_;
  Lines lines_;
  Marks marks_{lines_, *this};
  Registrations registrations_;
  RecentIds ids_;
  std::map<std::pair<NodeId, std::string>, std::unique_ptr<Stream>> streams_;
  std::map<std::string, std::unique_ptr<Inbox>> inboxes_;
  Unmatched unmatched_{config_.self, lines_, registrations_, [this] { unrouted_->nudge(); }};
  std::unique_ptr<Unrouted> unrouted_;
  mutable std::set<const Inbox*> full_inboxes_;  // Their senders have been told to wait.
  std::set<NodeId> there_;
  Carrier* carrier_ = nullptr;
  Stream* moving_ = nullptr;       // It sends nothing, because its events go to another store.
  Stream* moving_dead_ = nullptr;  // Its oldest DEAD events go to another store.
  std::set<const Stream*> unreadable_, unreadable_dead_;
  Conditions conditions_;
  TopicCounters topics_;
  bool running_ = true;
  std::vector<Pass> passes_;
  std::vector<std::string> spent_;
  MonoTime tell_skips_at_{};
  MonoTime tell_drops_at_{};

  std::uint64_t seq_ = 0;
  Bytes row_;     // Reused to avoid allocations.
  Bytes stored_;  // The depth, the row and the holder of each event of this turn.
  RetainedRows retained_;
};

}  // namespace headrace::outbox
