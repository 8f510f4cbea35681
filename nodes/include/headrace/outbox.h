// Durable events: transactions, and what a node keeps for their destinations. docs/guides/durable-events.md.
//
//   auto tx = node.transaction().value();
//   tx.publish({"order.paid", {{"order", 17}}});
//   tx.add({"invoice.make", {{"order", 17}}});
//   auto done = tx.commit();
//
// Threads and failures as in headrace/node.h.
#pragma once

#include <memory>

#include "headrace/durable.h"

namespace headrace {

class CallTarget;

// Durable events and jobs that are stored together, or not at all. Nothing happens before commit(), and
// nothing if it ends without. One thread at a time; limits::kTransactionItems, kTransactionBytes.
class Transaction {
 public:
  // kInvalid while this thread has another one open: that would not take back what this one commits.
  static Result<Transaction> begin(std::weak_ptr<CallTarget> target);
  // From now on it is no thread's: for one that is handed on, or held by a coroutine.
  void detach() { open_.reset(); }
  Transaction(Transaction&&) noexcept = default;
  Transaction& operator=(Transaction&&) noexcept = default;

  // If one of these fails, so does commit(). All are stored at level disk.
  Result<EventId> publish(const DurableEvent& event);
  Result<JobId> add(JobSpec spec);
  // Ends it. May be called again after an error, and stores nothing twice.
  Result<Committed> commit(Millis timeout = Millis{30000});

 private:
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

// Of one node; of its owner if it has no store. A `destination` is NAME@NODE for the stream to a durable
// registration, NAME/inbox for the inbox of one of its own, or NAME for all of these; kNotFound.
class Outbox {
 public:
  explicit Outbox(std::weak_ptr<CallTarget> target, Millis timeout = Millis{30000})
      : target_(std::move(target)), timeout_(timeout) {}

  Result<OutboxInfo> info(const std::string& destination = {}) const;  // empty: all
  Result<std::vector<OutboxRow>> rows(const RowFilter& filter = {}) const;

  // These tell how many rows. Of the DEAD ones all, or those of one event; retried, they join the end.
  Result<std::uint64_t> retry(const std::string& destination = {},
                              std::optional<EventId> id = {}) const;
  Result<std::uint64_t> discard(const std::string& destination = {},
                                std::optional<EventId> id = {}) const;
  Result<std::uint64_t> drop(const std::string& destination) const;  // all that wait
  Result<std::uint64_t> purge_once() const;                          // SENT ones beyond `keep_sent`
  // Sends what waits now, also while it is stopped, as far as destinations take it.
  Result<std::uint64_t> relay_once() const;

  Result<void> pause(const std::string& destination) const;  // lasts through restarts
  Result<void> resume(const std::string& destination) const;
  // The registration, for the whole cluster, with what waits for it anywhere.
  Result<void> remove(const std::string& destination) const;
  Result<void> nudge() const;  // what waits for its next attempt has it now
  Result<void> stop() const;   // no stream sends, until start() or the node's next start
  Result<void> start() const;
  Result<bool> is_running() const;

 private:
  std::weak_ptr<CallTarget> target_;
  Millis timeout_;
};

}  // namespace headrace
