// PendingCalls: the calls under way at a node. It knows who asked and is to be answered, until when, whether a call is
// a repeat, and which job or which other node it waits for; what a call is about, the CallRouter knows.
//
// Owned by the CallRouter; one thread. Limits: limits::kClientCalls of one caller, limits::kPendingCalls of all.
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

#include "core/call/add_order.h"
#include "core/call/calls.h"
#include "core/router/caller.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

class PendingCalls final {
 public:
  enum class State : std::uint8_t {
    kHere,   // this node answers it
    kToAsk,  // another one, which has not been met
    kAsked,  // ... and may have done it
  };
  struct Split {
    Added answer;
    std::size_t unanswered = 0;
  };
  struct Entry {
    Caller caller{};
    bool changes = false;  // call::changes()
    State state = State::kHere;
    MonoTime deadline = kNever;
    bool adds = false;
    std::vector<JobId> ids{};               // of an add, as far as they are known
    std::size_t bytes = 0;                  // of another's add
    std::size_t forwarded_bytes = 0;        // of another's add that is kept for repeats
    bool joined = false;                    // call::AddJobs::joined
    std::unique_ptr<Split> split{};         // of a joined add whose jobs have tickets of their own
    Ticket part_of = 0;                     // of such a job: the joined add
    std::optional<JobId> waits{};           // for this job's end
    std::unique_ptr<call::Any> question{};  // for the node that answers it
    std::optional<std::size_t> part{};  // of an add that goes in parts: the first job of the next
    bool last_part = false;             // of another's add, which it makes whole
    NodeId to{};                        // the node that answers it; zero: this one's owner
    std::optional<std::set<NodeId>>
        searched{};             // owners that don't have the job, if it is sought at all of them
    std::set<NodeId> denied{};  // The owners that were searched in earlier rounds.
    NodeId asked_of{};          // last
    NodeId went_to{};           // the job, as its last owner has said
    std::set<NodeId> unmet{};   // owners that are online according to a LookupHint, but not here
    MonoTime met_by = kNever;   // the end of the wait for them
    bool seeks_anew = false;    // at `ask_at`
    MonoTime ask_at = kNever;   // again
    unsigned asked = 0;         // times, of `to`
    bool repeated = false;      // It was sent again, so an earlier copy may have been served.
    unsigned put_off = 0;       // repeats, for a large answer that comes
    std::string wait_cause{};   // as the node that answers it has last told
    std::function<void(const Answer&)> then{};  // of a call that the node makes itself
  };

  // Whether one more can be taken of this caller. kFull.
  Result<void> has_room(const Caller& caller) const;
  // The answer is on its way to the same question, asked before.
  std::optional<Ticket> repeated(const Caller& caller) const;
  // A change that was refused stays so: a repeat that is under way must not do what its caller is told was not done.
  // `part` counts the jobs of a joined add from 1, and 0 stands for the whole call.
  void refuse(const Caller& caller, const Error& why, std::size_t part = 0);
  const Error* refused(const Caller& caller, std::size_t part = 0) const;
  bool has_refused_part(const Caller& caller) const;

  // False for an add that has overtaken an earlier one of its caller, who will repeat both.
  bool is_in_order(const Caller& caller, call::Any& call);

  // A joined add reserves the tickets after its own for its `parts` jobs.
  Ticket open(Caller caller, MonoTime deadline, std::size_t parts = 0);
  // Opens the reserved ticket of each of the add's `ids`. These calls take over the deadline.
  void split(Ticket ticket);
  // The first unanswered job of a joined add that was split, or else the call itself.
  const Entry& first_part(Ticket ticket) const;
  Entry* find(Ticket ticket);  // null: it is over
  Entry& at(Ticket ticket) { return calls_.at(ticket); }
  // To be answered by who closes it. Nothing: it is over.
  std::optional<Entry> close(Ticket ticket);
  void close_of_program(std::uint64_t number);
  std::vector<Entry> close_all();

  std::size_t size() const { return calls_.size(); }
  // The calls that another node is to answer, oldest first.
  std::vector<Ticket> forwarded() const;
  std::vector<Ticket> changing_or_waiting() const;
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
  // Whose time has come, each once for each time that was set.
  std::vector<Ticket> take_overdue(MonoTime now);
  std::vector<Ticket> take_to_ask(MonoTime now);
  MonoTime next_timer() const;

  void invariants() const;

 private:
  using Times = std::multimap<MonoTime, Ticket>;
  std::vector<Ticket> take(Times& times, MonoTime now, MonoTime Entry::*when);

  Ticket last_ = 0;
  std::unordered_map<Ticket, Entry> calls_;
  std::unordered_map<std::uint64_t, Ticket> of_program_;  // By the number of the program's call.
  std::map<Bytes, std::unordered_map<std::uint64_t, Ticket>>
      open_;  // of others, by source and their number
  using Refused = std::map<std::tuple<Bytes, std::uint64_t, std::size_t>, Error>;
  Refused refused_;
  std::deque<Refused::iterator> refusals_;  // the newest limits::kClientCalls
  call::AddGate add_gate_;
  call::AddOrder adds_;
  std::size_t forwarded_bytes_ = 0;
  Times deadlines_;
  Times asks_;
  std::unordered_map<JobId, std::vector<Ticket>> waiters_;
};

}  // namespace headrace
