// Log: a replica's part of the replicated log, and how much of the log is committed and applied.
//
//   base <= applied <= committed <= last
//
// The entries after `base` are rows of the store. Memory holds the term and size of each, and the
// content of those that are not applied yet. A primary also caches some applied entries for its
// backups, and LogReader fetches older ones. Changes go into the batch that the caller passes.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "core/replica/entry.h"
#include "core/replica/local_rows.h"
#include "core/turn/turn.h"

namespace headrace::replica {

class Log final {
 public:
  // Reads and checks the whole log. kStore.
  Result<void> open(const Snapshot& store);

  Index base() const { return base_.index; }
  Index applied() const { return applied_; }
  Index committed() const { return committed_; }
  Index last() const { return base_.index + slots_.size(); }
  Term term_at(Index index) const;  // 0 outside base() to last().
  Term last_term() const { return term_at(last()); }
  // Whether this log agrees up to `index` with a primary's log that has `term` there.
  bool contains(Index index, Term term) const { return index < base() || term_at(index) == term; }
  const Entry* cached(Index index) const;

  const Config& config() const { return pending_.empty() ? config_ : pending_.back().second; }
  const Config& applied_config() const { return config_; }
  bool is_changing() const { return !pending_.empty() && pending_.back().first > committed_; }

  // The size of the entries after `index`, with an allowance for the memory that each one needs.
  std::uint64_t bytes_after(Index index) const;
  // The lowest index after which the entries take at most `bytes`.
  Index index_keeping(std::uint64_t bytes) const;

  void append(WriteBatch& batch, Entry entry);
  // Erases the entries from `first` on, none of which is committed.
  void truncate(WriteBatch& batch, Index first);
  void commit(Index index) { committed_ = std::max(committed_, std::min(index, last())); }
  // Writes the rows of all committed entries.
  void apply(WriteBatch& batch);
  // Erases applied entries up to `index`, though only a limited number at once.
  void trim(WriteBatch& batch, Index index);
  // Drops the content of applied entries up to `index` from memory.
  void evict(Index index);

  void invariants() const;

 private:
  struct Slot {
    Term term = 0;
    std::uint64_t end = 0;  // The total size of all entries up to this one.
    Entry entry{};
  };

  void push(Entry entry);
  std::uint64_t end_at(Index index) const;
  const Slot& slot(Index index) const { return slots_[index - base_.index - 1]; }

  BaseRow base_;
  std::uint64_t base_end_ = 0;
  std::deque<Slot> slots_;
  Index evicted_ = 0, applied_ = 0, committed_ = 0;
  Config config_;
  std::deque<std::pair<Index, Config>> pending_;  // In entries that are not applied.
};

// Reads the log in ascending order, from memory or else from the disk.
class LogReader final {
 public:
  // Returns null while the entry is being read. `index` is after log.base(), and at most
  // log.last(). The entry stays valid until the next call.
  const Entry* at(Turn& turn, const Log& log, Index index, std::size_t read_ahead);
  // The first entry that could not be read. That is a failure, unless the log has been trimmed.
  std::optional<Index> unreadable() const { return state_->unreadable; }
  Error error() const {
    return {Code::kStore, "an entry of its log cannot be read", state_->reason};
  }

 private:
  struct State {
    Index first = 0;
    std::deque<Entry> entries;
    bool reading = false;
    std::optional<Index> unreadable;
    Error::Reason reason{};
  };

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace headrace::replica
