// PendingCalls: the calls in progress at a node. For each call, it records the caller, the deadline,
// and the job or node that the call waits for. It also recognizes repeats. Only the CallRouter
// interprets the content of a call.
//
// Owned by the CallRouter and called by its thread. One caller may have limits::kClientCalls calls,
// and all callers together limits::kPendingCalls. A limited credential has a share of that number,
// which includes the calls that other nodes forward for it. Waits for jobs have the same limits, but
// are counted separately, so that they take no room from other calls.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "core/base/shares.h"
#include "core/call/add_order.h"
#include "core/call/calls.h"
#include "core/router/caller.h"
#include "core/turn/receipts.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

class PendingCalls final {
 public:
  PendingCalls();

  enum class State : std::uint8_t {
    kHere,   // This node answers the call.
    kToAsk,  // Another node will answer, but the call has not been sent yet.
    kAsked,  // The call was sent to another node, which may have carried it out.
  };
  struct Split {
    Added answer;
    std::size_t unanswered = 0;
  };
  // The stores through which a call has tried to reach its node. See leaf_relay.cc.
  struct Relays {
    std::map<NodeId, unsigned> asked{};  // How often each store was asked.
    std::set<NodeId> failed{};           // These stores do not reach the node.
  };

  struct Entry {
    Caller caller{};
    bool changes = false;  // As call::changes().
    State state = State::kHere;
    MonoTime deadline = kNever;
    bool adds = false;
    bool is_being_stored = false;           // The add waits for nothing but this node's store.
    std::vector<JobId> ids{};               // The IDs of an add's jobs, as far as they are known.
    std::size_t bytes = 0;                  // The size of a remote caller's add.
    std::size_t forwarded_bytes = 0;        // The same, while the add is kept for repeats.
    bool joined = false;                    // As call::AddJobs::joined.
    std::unique_ptr<Split> split{};         // Set if a joined add's jobs have tickets of their own.
    Ticket part_of = 0;                     // For such a job, the ticket of the joined add.
    std::optional<JobId> waits{};           // The call waits until this job has finished.
    std::unique_ptr<call::Any> question{};  // The call that is forwarded.
    std::optional<std::size_t> part{};      // For an add in parts, the first job of the next part.
    std::uint64_t declares = 0;  // The hash of the schedule whose declaration the call changes.
    bool request = false;        // The call waits for the replies to an event.
    bool only_reads = false;     // As call::only_reads().
    bool is_wait = false;        // The call counts against the limits of waits.
    bool last_part = false;      // The call completes a remote caller's add in parts.
    NodeId to{};                 // The node that answers. Zero means this node's owner.
    bool relayable = false;      // The call only reads the state of the node `to`.
    std::unique_ptr<Relays> relays{};
    // Set during a search for a job at all owners. These owners do not have the job.
    std::optional<std::set<NodeId>> searched{};
    std::set<NodeId> silent{};  // The owners that count as searched, but have not answered.
    std::set<NodeId> offline{}, retired{};  // The owners that a LookupHint has called so.
    // Set in a search for other jobs with the ID of a tenant's job: the job with the best claim.
    std::shared_ptr<JobInfo> claimant{};
    bool awaits_claims = false;  // The answer to this call waits for such a search.
    std::set<NodeId> denied{};   // The owners that were searched in earlier rounds.
    std::set<NodeId> listed{};   // All owners that were on the list of this search at any time.
    NodeId asked_of{};           // The node to which the call was last sent.
    NodeId went_to{};            // The job has moved here, according to its last owner.
    std::set<NodeId> unmet{};    // Owners that a LookupHint calls online, but this node does not.
    MonoTime met_by = kNever;    // The wait for those owners ends at this time.
    bool seeks_anew = false;     // The search starts again at `ask_at`.
    MonoTime ask_at = kNever;    // The time of the next repeat.
    unsigned asked = 0;          // How often `to` has been asked in a search.
    bool repeated = false;   // The call was sent again, so an earlier copy may have been served.
    unsigned put_off = 0;    // The repeats that were postponed while a large answer arrived.
    Receipts::Stamp sent{};  // Of the last copy, and that copy's lane.
    wire::Lane lane{};
    MonoTime advanced_at = MonoTime::min();  // When the answering node last reported progress.
    unsigned copies = 0;                     // How often the call, or its present part, was sent.
    std::string wait_cause{};  // The last cause of delay that the answering node has reported.
    std::function<void(const Answer&)> then{};   // For a call that the node makes itself.
    std::function<void(const Error&)> failed{};  // The same.
  };

  // Fails with kFull if this caller may not start this call.
  Result<void> has_room(const Caller& caller, const call::Any& call) const;
  // The ticket of the call in progress that this call repeats, if any.
  std::optional<Ticket> repeated(const Caller& caller) const;
  // Remembers that a change was refused. Otherwise a late repeat could make a change of which the
  // caller has been told that it was not made.
  // `part` counts the jobs of a joined add from 1, and 0 stands for the whole call.
  void refuse(const Caller& caller, const Error& why, std::size_t part = 0);
  const Error* refused(const Caller& caller, std::size_t part = 0) const;
  bool has_refused_part(const Caller& caller) const;

  // False for an add that has overtaken an earlier one of its caller, which will repeat both.
  bool is_in_order(const Caller& caller, call::Any& call);

  // A joined add reserves the tickets after its own for its `parts` jobs.
  Ticket open(Caller caller, MonoTime deadline, std::size_t parts = 0);
  // A program waits for a job in rounds, and the answer of another node may take longer than one
  // round. So the next round takes over the ticket of a round that has just timed out.
  void end_round(MonoTime now, Ticket ticket, const JobId& job);
  Ticket open_round(MonoTime now, Caller caller, MonoTime deadline, const JobId& job);
  // If the call is a request, a wait or a read, counts it as such until it is closed.
  void classify(Ticket ticket, const call::Any& call);
  // Opens the reserved ticket of each of the add's `ids`. These calls take over the deadline.
  void split(Ticket ticket);
  // The first unanswered job of a joined add that was split, or else the call itself.
  const Entry& first_part(Ticket ticket) const;
  Entry* find(Ticket ticket);  // Null if the call has ended.
  Entry& at(Ticket ticket) { return calls_.at(ticket); }
  // Removes the call, which the caller of this function must answer. Empty if the call has ended.
  std::optional<Entry> close(Ticket ticket);
  std::optional<Ticket> of_program(std::uint64_t number) const;
  std::vector<Entry> close_all();

  std::size_t size() const { return calls_.size(); }
  // The calls that another node is to answer, oldest first.
  std::vector<Ticket> forwarded() const;
  std::vector<Ticket> changing_or_waiting() const;
  // The clients and nodes with calls that only read, and those calls for one Caller::source().
  std::vector<Caller> readers() const;
  std::vector<Ticket> reads_of(const Bytes& source) const;
  // Counts an add of a client or another node, until the add is closed or counted as 0.
  void count_forwarded(Ticket ticket, std::size_t bytes);
  std::size_t forwarded_bytes() const { return forwarded_bytes_; }
  // The forwarded adds, which share one timer instead of ask_at().
  call::AddOrder& adds() { return adds_; }

  void wait_for(Ticket ticket, const JobId& job);
  void wait_no_longer(Ticket ticket);
  std::vector<Ticket> take_waiters(const JobId& job);

  void set_deadline(Ticket ticket, MonoTime deadline);
  void ask_at(Ticket ticket, MonoTime when);
  // These two return the calls that are due. A call is returned once for each time that was set.
  std::vector<Ticket> take_overdue(MonoTime now);
  std::vector<Ticket> take_to_ask(MonoTime now);
  MonoTime next_timer() const;

  void invariants() const;

 private:
  static constexpr Millis kNextRoundWithin{1'000};
  using Times = std::multimap<MonoTime, Ticket>;
  std::vector<Ticket> take(Times& times, MonoTime now, MonoTime Entry::*when);

  Ticket open_as(Ticket ticket, Caller caller, MonoTime deadline);

  Ticket last_ = 0;
  std::multimap<JobId, std::pair<Ticket, MonoTime>> ended_rounds_;
  MonoTime round_ended_{};
  std::unordered_map<Ticket, Entry> calls_;
  std::unordered_map<std::uint64_t, Ticket> of_program_;  // By the number of the program's call.
  struct Source {
    std::unordered_map<std::uint64_t, Ticket> calls;  // By the caller's own number.
    std::size_t on_behalf = 0;  // Those calls that a node has forwarded for limited clients.
    std::size_t waits = 0;      // The other calls that are waits.
    std::size_t reads = 0;
  };
  std::map<Bytes, Source> open_;  // The calls of remote callers.
  std::size_t waits_ = 0;
  Shares call_shares_;
  Shares wait_shares_;
  Shares request_shares_;
  using Refused = std::map<std::tuple<Bytes, std::uint64_t, std::size_t>, Error>;
  Refused refused_;
  std::deque<Refused::iterator> refusals_;  // Oldest first, and at most limits::kClientCalls.
  call::AddGate add_gate_;
  call::AddOrder adds_;
  std::size_t forwarded_bytes_ = 0;
  Times deadlines_;
  Times asks_;
  std::unordered_map<JobId, std::vector<Ticket>> waiters_;
};

}  // namespace headrace
