// Transactions, and the outbox in which a node keeps durable events for their destinations.
//
//   auto tx = node.transaction().value();
//   tx.publish({"order.paid", {{"order", 17}}});
//   tx.add({"invoice.make", {{"order", 17}}});
//   auto done = tx.commit();
//
// See docs/guides/durable-events.md. The rules for threads and errors in headrace/node.h apply.
#pragma once

#include <memory>

#include "headrace/durable.h"
#include "headrace/workflow.h"

namespace headrace {

class CallTarget;
class Deadline;
class Transaction;

namespace control {  // This namespace is internal.
Result<Committed> commit(Transaction& all, Deadline deadline, bool keeps_unmatched = false);
Result<JobId> add_to(Transaction& all, JobSpec spec, BytesView request_digest);
}  // namespace control

// Stores durable events and jobs atomically. Nothing is stored before commit(), and destroying an
// uncommitted Transaction discards its items. Only one thread may use it at a time. Get one from
// Node::transaction() or Client::transaction().
class Transaction {
 public:
  // kInvalid: this thread already has an open transaction. Nesting is refused, because discarding
  // the outer transaction would not undo the inner one.
  static Result<Transaction> begin(std::weak_ptr<CallTarget> target);

  // Unties the transaction from the thread that began it, so that this thread can begin another.
  // Call it if you pass the transaction to another thread or hold it in a coroutine.
  void detach() { open_.reset(); }
  Transaction(Transaction&&) noexcept = default;
  Transaction& operator=(Transaction&&) noexcept = default;

  // These append an item and do not block. If one fails, commit() fails too. Items are stored at
  // Level::kDisk, and Level::kMemory is kInvalid. kFull: the transaction would exceed 100,000 items
  // or 32 MiB (limits::kTransactionItems, kTransactionBytes).
  Result<EventId> publish(const DurableEvent& event);
  Result<JobId> add(JobSpec spec);
  // A workflow is one item. Returns the root's ID, which also stands for it in Committed::jobs.
  Result<JobId> add_workflow(Workflow workflow);

  // Ends the transaction and blocks until all items are on disk. You may call it again after an
  // error such as kOutcomeUnknown. No item is stored twice.
  Result<Committed> commit(Millis timeout = Millis{30000});

 private:
  friend Result<Committed> control::commit(Transaction& all, Deadline deadline,
                                           bool keeps_unmatched);
  friend Result<JobId> control::add_to(Transaction& all, JobSpec spec, BytesView request_digest);
  explicit Transaction(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}
  Result<std::shared_ptr<CallTarget>> next_item();
  Result<void> took(Result<void> item);

  std::weak_ptr<CallTarget> target_;
  std::shared_ptr<const void> open_;
  Bytes items_;
  std::size_t count_ = 0;
  bool ended_ = false, repeat_ = false;
  Result<void> good_;
  std::optional<Committed> committed_;
};

// The result of Outbox::replay().
struct Replayed {
  std::uint64_t count = 0;  // The events that will be delivered again.
  // When the oldest kept event was published. Empty if no event was kept. If this time is later than
  // the time that you asked for, earlier events may have existed.
  std::optional<WallTime> oldest{};
  std::uint64_t damaged = 0;  // Kept events that were left out, because they could not be read.
};

// Inspects and controls the durable events that a node keeps, or that its owner node keeps if it
// has no store. Get one from Node::outbox() or Client::outbox(). Every function blocks, for up to
// 30 s per answer by default. A row is one stored event for one destination (an outbox entry).
//
// A `destination` is one of these. An unknown destination gives kNotFound.
//   NAME@NODE   the delivery stream to the durable registration NAME on the node NODE
//   NAME/inbox  the inbox of this node's own durable registration NAME
//   NAME        all streams and the inbox with this name
//   (empty)     all destinations, where the argument is optional
class Outbox {
 public:
  explicit Outbox(std::weak_ptr<CallTarget> target, Millis timeout = Millis{30000})
      : target_(std::move(target)), timeout_(timeout) {}

  // Returns the state and the counters of the destinations.
  Result<OutboxInfo> info(const std::string& destination = {}) const;
  // Lists rows. The default filter selects up to 100 DEAD rows (dead letters).
  Result<std::vector<OutboxRow>> rows(const RowFilter& filter = {}) const;

  // retry() moves DEAD rows to the end of the pending rows, and discard() deletes DEAD rows. With
  // an `id`, only the rows of that event are affected. These functions, drop(), purge_once() and
  // relay_once() return the number of rows.
  Result<std::uint64_t> retry(const std::string& destination = {},
                              std::optional<EventId> id = {}) const;
  Result<std::uint64_t> discard(const std::string& destination = {},
                                std::optional<EventId> id = {}) const;
  // Deletes all pending rows. "TOPIC/unmatched" deletes the events that are kept until a
  // registration matches, and TOPIC may be a pattern.
  Result<std::uint64_t> drop(const std::string& destination) const;
  // Moves the pending rows of the stream `from`, in their order, to the end of the stream `to`, and
  // returns their number. Rows that were routed to both streams are only deleted from `from`.
  // kInvalid: the registrations differ in name or topic. kInUse: `from` is delivering its rows.
  Result<std::uint64_t> forward(const std::string& from, const std::string& to) const;
  // Delivers the handled events that were published at or after `since` again, in their order, as
  // far as DurableOptions::keep_sent has kept them. The registration may be on any node. Returns
  // when the events have joined the end of its inbox. After kOutcomeUnknown the replay may go on,
  // also through a restart. kInvalid: several nodes have this name, so give NAME@NODE.
  Result<Replayed> replay(const std::string& registration, WallTime since) const;
  Result<std::uint64_t> purge_once() const;  // Deletes SENT rows older than `keep_sent`.
  // Sends the pending rows now, even after stop(), as far as the destinations accept them.
  Result<std::uint64_t> relay_once() const;

  // Pauses delivery to a destination until resume(). The pause survives restarts.
  Result<void> pause(const std::string& destination) const;
  Result<void> resume(const std::string& destination) const;

  // Removes a durable registration from the whole cluster, and deletes its pending rows on all
  // nodes. kInvalid: several nodes have a registration with this name, so give NAME@NODE.
  Result<void> remove(const std::string& destination) const;
  Result<void> nudge() const;  // Retries at once the rows that wait for their backoff.
  Result<void> stop() const;   // Halts all streams until start() or the node's next start.
  Result<void> start() const;
  Result<bool> is_running() const;  // False after stop().

 private:
  std::weak_ptr<CallTarget> target_;
  Millis timeout_;
};

}  // namespace headrace
