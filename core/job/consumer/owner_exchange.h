// OwnerExchange: what a node's consumers must tell the owners of their jobs. It repeats each
// completion until the owner acknowledges it, and claims the jobs of an owner that has restarted.
//
// Owned by the JobIntake and called by its thread. Nothing is stored on disk.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "core/call/activity_calls.h"
#include "core/job/contact.h"
#include "core/turn/receipts.h"
#include "core/turn/turn.h"
#include "core/wire/job.h"

namespace headrace::job {

struct TokenHash {  // Consecutive tokens stay close together in memory.
  std::size_t operator()(const wire::Token& token) const { return token.life + token.number; }
};

// Returns jobs to their owners. Such a message is not repeated.
void hand_back(Turn& turn, const NodeId& to, const wire::JobHandBack& back);
void hand_back(Turn& turn, const std::vector<std::shared_ptr<HeldJob>>& jobs, bool started = false);

class OwnerExchange final {
 public:
  using Jobs = std::vector<const HeldJob*>;
  struct EndedRun {
    ConsumerNumber consumer = 0;
    std::shared_ptr<HeldJob> job;
    bool overdue = false;  // The handler is still running.
  };

  explicit OwnerExchange(Receipts& receipts) : receipts_(receipts) {}

  void find_contacts_by(FindContact find) { find_contact_ = std::move(find); }
  // Counts a message. Returns true if the owner has restarted, so that on_incarnation() is due.
  bool hear(const NodeId& from, Incarnation life);
  void on_incarnation(const NodeId& node, Incarnation life);
  void forget(const NodeId& node);
  bool contains(const NodeId& node) const { return owners_.contains(node); }
  bool empty() const { return owners_.empty(); }
  void count_job(const NodeId& from) { ++owners_.at(from).jobs; }
  void count_links(call::LinkTotals& links) const {
    for (const auto& [node, owner] : owners_) links[node].jobs_received = owner.jobs;
  }

  // `done.result` is a view of `result`.
  void complete(Turn& turn, EndedRun run, wire::JobDone& done, Bytes&& result);
  std::optional<EndedRun> acknowledge(Turn& turn, const wire::Token& token);
  void repeat_if_small(Turn& turn, const wire::Token& token) {
    if (Completion& done = completions_.at(token); done.blob == 0) repeat(turn, done);
  }
  void repeat_completions(Turn& turn);
  MonoTime next_timer() const { return next_repeat_; }
  std::size_t pending() const { return completions_.size(); }
  bool is_pending(const wire::Token& token) const { return completions_.contains(token); }
  bool awaits_only(const std::set<NodeId>& nodes) const;

  // Claims renew the leases of the completed and the `running` jobs, until no such job is left.
  bool has_claims_due(MonoTime now) const;
  void send_claims(Turn& turn, const Jobs& running);
  void review_claims(const NodeId& node, const Jobs& running) {
    owners_.at(node).claims_due = !jobs_to_claim(node, running).empty();
  }

  void invariants() const;

 private:
  struct Completion : EndedRun {
    Bytes message{};
    Bytes result{};            // A large result, which is sent before the message.
    std::uint64_t blob = 0;    // The number of the large result, or 0.
    MonoTime repeat = kNever;  // kNever while another large result is on its way to the owner.
    Millis pause{};            // The delay after the next send.
    Receipts::Stamp sent{};
    bool is_due = false;               // A repeat waits for the earlier copy.
    std::uint64_t owner_messages = 0;  // Owner::messages at the last repeat.
    unsigned ignored = 0;  // The repeats before which the owner sent only other messages.

    wire::Lane lane() const;
  };
  struct Owner {
    Incarnation life = 0;
    bool claims_due = false;
    MonoTime claims_at{};
    std::uint64_t messages = 0, jobs = 0;  // Received from this owner.
    bool data_blocked = false;  // Logged, and no large result has been acknowledged since.
  };

  void send(Turn& turn, Completion& completion);
  void repeat(Turn& turn, Completion& completion);
  void set_timer(MonoTime now, Completion& completion);
  bool sends_large(const NodeId& to) const;
  void send_next_large(Turn& turn, const NodeId& to);
  void check_data_lane(Turn& turn, Completion& completion);
  Jobs jobs_to_claim(const NodeId& node, Jobs jobs) const;

  Receipts& receipts_;
  FindContact find_contact_;
  std::unordered_map<wire::Token, Completion, TokenHash> completions_;
  std::map<NodeId, Owner> owners_;
  MonoTime next_repeat_ = kNever;
};

}  // namespace headrace::job
