// Line: a persistent FIFO of rows, which leave in order as SENT, DEAD or dropped. A subclass passes
// the rows on: to another node's store (Stream), a callback (Inbox) or the streams (Unrouted).
//
// Only the front is cached, and only the first row can have failed. One thread. Nothing blocks.
#pragma once

#include <deque>
#include <functional>

#include "core/outbox/lines.h"

namespace headrace::outbox {

class Line {
 public:
  // Receives the number of affected rows. Report that number only after this turn's sync.
  using Counted = std::function<void(Turn&, Result<std::uint64_t>)>;

  Line(Lines& lines, const FoundLine& found);
  virtual ~Line() = default;
  Line(const Line&) = delete;
  Line& operator=(const Line&) = delete;

  virtual void append(Turn& turn, BytesView row);

  // `label` names the line in log messages.
  void set_options(std::string label, const DurableOptions& options);
  // Whether the receiver is present. Rows expire only while the receiver is absent.
  void set_present(bool present);
  // Holds back the rows after `last`, for the reason `why`. kLastNumber holds back none.
  void set_bound(Number last, const char* why = "");
  void pause(Turn& turn, bool paused);
  virtual void nudge();                     // Retries now instead of after the backoff.
  std::uint64_t drop(Turn& turn);           // Drops all pending rows, and ends a replay.
  void part_with(Turn& turn, Number last);  // Another line has taken the rows up to `last`.

  // For kTransfers. An unreadable row is neither sent, passed nor erased until drop() is called.
  // The line finds a damaged row itself, but cannot judge the content of an intact row.
  void hold_unreadable_row() { unreadable_ = head_.tail; }
  bool has_unreadable_row() const { return unreadable_ > std::max(head_.done, head_.drop_to); }

  // Sets the registration's generation. A newer generation drops the old rows and ends a pause.
  void set_generation(Turn& turn, std::uint64_t generation);

  // These two act on all DEAD rows, or on the rows of the event `only`. A retried row is appended
  // again. Unless `most` is 0, only the oldest `most` rows are taken.
  void retry(Turn& turn, const std::optional<EventId>& only, Counted done, std::uint64_t most = 0);
  void discard(Turn& turn, const std::optional<EventId>& only, Counted done,
               std::uint64_t most = 0);
  void purge(Turn& turn, Counted done);  // Erases the SENT rows whose retention has passed.
  bool is_sweeping() const { return !sweeps_.empty(); }
  // The DEAD rows up to `last` move to another store, so retry() and discard() leave them alone.
  void hold_dead(Number last) { held_dead_ = last; }
  Number held_dead() const { return held_dead_; }
  void part_with_dead(Turn& turn, Number number);
  void adopt_dead(Turn& turn, ArchivedRow row);
  void look(Turn& turn, RowState state, Number after,
            std::function<void(Turn&, Result<Page>)> seen);

  const LineName& name() const { return name_; }
  const Head& head() const { return head_; }
  std::uint64_t pending() const { return head_.tail - std::max(head_.done, head_.drop_to); }
  std::uint64_t backlog_bytes() const { return pending() > 0 ? head_.bytes : 0; }
  // The backlog at which the Relay refuses events. 0 means none.
  std::uint64_t backlog_limit() const {
    return options_.drop_oldest ? 0 : lines_.share_of_disk(options_.disk_percent);
  }
  Number last_written() const { return written_; }  // The last row that look() can find.
  // Why delivery is stalled. Empty if it is not.
  virtual std::string why() const;
  DestinationInfo info(MonoTime now) const;

  void invariants() const;  // see core/base/invariant.h

 protected:
  // Passes on as many rows as possible. Called at the end of a turn after wake().
  virtual void move(Turn& turn) = 0;
  void wake();
  void wake_at(MonoTime when);

  Head& change(Turn& turn, Level level = Level::kOs);
  // The last row that may be passed on now. It is synced, and follows no row that has failed.
  Number last_free(MonoTime now);
  // Empty if the row is not cached, or is damaged. The line is then woken when that changes.
  BytesView row(Number number) const;
  // pass() removes the first row, which must be cached. charge() counts a failed attempt of it.
  void pass(Turn& turn, RowState as);
  void charge(Turn& turn, std::string_view error, bool for_good);

  Number last_sealed() const { return sealed_; }  // The head covers it, perhaps without a sync.
  Lines& lines() const { return lines_; }
  const std::string& label() const { return label_; }
  bool present() const { return present_; }

 private:
  friend Lines;
  // A pass over the DEAD or SENT rows.
  struct Sweep {
    enum class How { kRetry, kDiscard, kPurge } how;
    std::optional<EventId> only;
    Counted done;
    Number after, last;
    std::uint64_t most = 0;  // The sweep ends at this count, unless it is 0.
    std::uint64_t count = 0;
  };

  // line.cc
  void step(Turn& turn);
  void seal(Turn& turn);
  void put_chunk(Turn& turn);
  bool stands_still() const;
  Micros front_stamp() const { return hand_.empty() ? *stamp_ : hand_.front().stamp; }
  bool wants(std::size_t bytes) const;
  void keep(Chunk chunk);
  void forget(const Chunk& chunk);
  void read_ahead(Turn& turn);
  void advance(Turn& turn, Number done);
  const char* why_expired(Turn& turn);
  void shed(Turn& turn);
  void tell(Turn& turn);
  // line_shelves.cc
  void shelve(Turn& turn, RowState as, BytesView row);
  void begin(Turn& turn, Sweep sweep);
  void sweep_on(Turn& turn);
  bool sweep_one(Turn& turn, Sweep& sweep, ArchivedRow& row);
  void purge_in_time(Turn& turn);

  Lines& lines_;
  const LineName name_;
  Head head_;
  std::string label_;
  DurableOptions options_;
  bool present_ = false;
  std::optional<MonoTime> absent_since_;
  Number bound_ = kLastNumber;
  const char* bound_for_ = "";
  MonoTime retry_at_{};

  Chunk open_;  // The rows appended in this turn.
  Number written_, sealed_, synced_;
  std::deque<Chunk> hand_;  // The read-ahead cache, from the first row on.
  std::size_t hand_bytes_ = 0;
  std::optional<Micros> stamp_;  // The first row's time, if its chunk is too large to cache.
  mutable bool missed_ = false;  // row() has missed the cache.
  bool reading_ = false, shedding_ = false;
  MonoTime read_at_{};  // When to retry a failed read.
  std::string unread_;  // The error of that read.
  Number unreadable_ = 0;

  bool changed_ = false, woken_ = false;
  std::optional<std::multimap<MonoTime, Line*>::iterator> timer_;
  std::map<std::string_view, std::uint64_t> untold_;  // Rows not logged yet, by their fate.
  std::string last_error_;
  MonoTime tell_at_{};
  std::deque<Sweep> sweeps_;  // They run one at a time, so that no row is retried twice.
  Number held_dead_ = 0;
  MonoTime purge_at_{};
};

}  // namespace headrace::outbox
