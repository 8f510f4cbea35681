// Marks: the receiving ends of all streams to this node. A stream's mark is the position of the
// last row that the receiver has passed, by accepting or skipping it. Only the next row is
// accepted, and is written together with the new mark. Acks report only what is synced.
//
// A mark is never forgotten. The rest of a stream's history matters only after a restore, and is
// bounded by limits::kStreamMemory. One thread. Only open() blocks.
#pragma once

#include "core/outbox/lines.h"
#include "core/outbox/messages.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {

class Marks final {
 public:
  class Taker {
   public:
    virtual ~Taker() = default;
    // Why the stream's rows are not accepted now. Empty if they are.
    virtual std::string_view closed(const NodeId& from, const std::string& name,
                                    std::uint64_t generation) const = 0;
    // Appends the row to a line, ignores it, or refuses it.
    virtual std::optional<Refusal> take(Turn& turn, const std::string& name, BytesView row) = 0;
    virtual void skipped(Turn& turn, const NodeId& from, const std::string& name,
                         std::uint64_t rows) = 0;
    virtual void diverged(Turn& turn, const NodeId& from, const std::string& name,
                          const Rejoin& rejoin) = 0;
  };

  Marks(Lines& lines, Taker& taker) : lines_(lines), taker_(taker) {}
  Result<void> open(Turn& turn, const Snapshot& store);
  void tell_all();  // Acknowledges every stream, because windows have opened or closed.
  // If earlier rows have yet to reach on_rows(), the ack waits for them. It would report them lost.
  void on_open(Turn& turn, const NodeId& from, const Open& open, bool rows_follow = false);
  void on_rows(Turn& turn, const NodeId& from, const Rows& rows);
  void end_turn(Turn& turn);
  // The receipt of the last row of each stream with this name, unless that row was skipped.
  std::vector<std::uint64_t> receipts(std::string_view name) const;

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Past {  // Each list is oldest first.
    std::vector<Position> passed{};
    std::vector<Range> skipped{};
    std::vector<EventId> again{};  // Accepted retries, which a restored sender could repeat.

    void pass(const Position& position);
    void skip(const Range& range);
    Number passed_in(Epoch epoch) const;
    void fields(auto& f) {
      f.list(passed, limits::kStreamMemory).list(skipped, limits::kStreamMemory);
      f.ids(again, limits::kStreamRetries);
    }
  };
  struct End {
    Position mark{};
    Past past{};
    Epoch sender = 0;  // The epoch of the last Open.
    std::uint64_t nonce = 0, generation = 0;
    Number settled = 0;
    std::optional<Refusal> refusal{};
    bool due = false;        // An ack is due.
    std::uint64_t jobs = 0;  // See Ack::jobs.
  };
  struct MarkRow {
    End& end;

    void fields(auto& f) {
      end.mark.fields(f);
      f.later(end.jobs, std::uint64_t{0});
    }
  };
  using Ends = std::map<std::pair<NodeId, std::string>, End>;

  void answer(Ends::iterator end);
  void put(Turn& turn, Ends::iterator end, bool with_past);
  bool take(Turn& turn, End& end, const Rows& rows);

  Lines& lines_;
  Taker& taker_;
  Ends ends_;
  std::vector<Ends::iterator> due_;
  std::uint64_t acks_ = 0;
  bool wrote_ = false;                    // A mark was written in this turn.
  std::size_t unsynced_ = 0, taken_ = 0;  // Accepted bytes: not yet synced, and of this turn.
};

}  // namespace headrace::outbox
