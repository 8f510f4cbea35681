// DurableLedger: the checks of durable events. It applies each store's commits in order, once a
// power loss can no longer undo them. It compares each commit with the commits of the other stores,
// and with the calls and answers of the programs.
//
// The ledger asks no Peer. It assumes one commit for each turn, so no turn may write 4 MiB.
#pragma once

#include "tools/sim/checks/ledger.h"
#include "tools/sim/checks/line_history.h"
#include "tools/sim/trace.h"

namespace headrace::sim {

class DurableLedger final {
 public:
  DurableLedger(Ledger& ledger, const EventQueue& clock, Trace& trace, const DurablePlan& plan)
      : ledger_(ledger), clock_(clock), trace_(trace), plan_(plan) {}
  void add_store(const NodeId& id) { stores_.push_back({id}); }

  // --- Disks: durable_ledger.cc
  void submitted(MachineNumber at, const Commit& commit);
  void synced(MachineNumber at, CommitNumber number);
  void ended(MachineNumber at, const Snapshot& left);
  const LineHistory& story(MachineNumber at) const { return stores_[at].story; }
  void restored(MachineNumber at, const LineHistory& copy, const Snapshot& store, bool held);

  // --- Programs, messages and the end: durable_verdict.cc
  void acknowledged(const Bundle& bundle, const Committed& answer);
  void ran(const Bundle& bundle);  // One of the bundle's jobs has run.
  void may_drop(MachineNumber at, const std::string& name) { stores_[at].drops.insert(name); }
  void ack_sent(MachineNumber at, const NodeId& to, const outbox::Ack& ack);
  void acts(MachineNumber at);  // The machine sends or handles entries.
  void called(MachineNumber at, const std::string& name, BytesView row, std::uint64_t failed,
              bool succeeds);
  std::string undrained() const;  // Names a queue that is not empty, if there is one.
  void finish(MachineNumber at, const Snapshot& store);

  // How often each checked situation has occurred.
  const std::map<std::string, std::uint64_t>& seen() const { return seen_; }

 private:
  using Kind = outbox::LineName::Kind;
  struct Callback {  // The state of a callback within one process.
    outbox::Number next = 1;
    std::uint64_t failed = 0;  // The failed attempts at entry `next`.
  };
  struct Disk {
    NodeId id;
    LineHistory story{};
    bool restored = false;
    unsigned ends = 0;
    MonoTime held_until{};
    std::set<std::string> drops{};
    std::map<std::string, Callback> callbacks{};
    std::map<std::string, outbox::Number> running_to{};  // As of the last submitted commit.
  };
  // The way of one event to one destination. A restore does not reset it.
  struct Journey {
    std::map<std::uint64_t, bool> places;  // Positions in the publisher's order; true: a retry.
    unsigned routed = 0;
    bool arrived = false;
  };
  struct Place {
    MachineNumber at;
    Kind kind;
    const Destination* to;  // Null for the queue of unrouted events.
    LineHistory::Line& line;
    std::string label() const;
  };

  Place place(MachineNumber at, const outbox::LineName& name);
  Place inbox(MachineNumber at, const std::string& name) {
    return place(at, {Kind::kInbox, {}, name});
  }
  const Bundle& bundle_of(Serial event) const { return plan_.bundles[plan_.events[event].bundle]; }
  bool any_restored(const Place& place) const;
  void broken(Check check, const Place& place, const std::string& what,
              std::optional<Serial> event = {});
  std::optional<Serial> recognise(const Place& place, BytesView row);

  void apply(MachineNumber at, const WriteBatch& batch);
  void apply_unmatched(MachineNumber at, const Changes& changes);
  void check_routed(MachineNumber at);
  void append(const Place& place, const Changes::Line& change);
  void routed(const Place& place, Serial event, bool again);
  void arrived(const Place& place, Serial event, bool again);
  bool must_precede(Serial one, Serial other) const;
  void check_attempts(const Place& place, outbox::Number number, std::uint64_t attempts, bool dead);
  void check_leaving(const Place& place, const outbox::Head& now, std::size_t died);
  void check_bundles(MachineNumber at);
  void check_missing(const Destination& to);

  Ledger& ledger_;
  const EventQueue& clock_;
  Trace& trace_;
  const DurablePlan& plan_;
  std::vector<Disk> stores_;
  std::set<Serial> ever_taken_;
  std::map<std::pair<const Destination*, Serial>, Journey> journeys_;
  std::uint64_t places_ = 0;
  // For each entry of a stream, the sender's epoch and round at each refusal.
  std::map<std::tuple<MachineNumber, const Destination*, outbox::Number>,
           std::set<std::pair<outbox::Epoch, std::uint64_t>>>
      refusals_;
  std::map<std::string, std::uint64_t> seen_;
};

}  // namespace headrace::sim
