// Marks: the receiving ends of all streams to this node. A row is taken only if the one before it is
// the stream's mark, and is written with the new mark; acks tell what is synced.
//
// A mark is never forgotten. What else is known of a stream's past matters only when a store is
// restored, and is bounded by limits::kStreamMemory. One thread; nothing blocks but open().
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
    // Why it takes no rows of that stream now; empty: it does.
    virtual std::string_view closed(const NodeId& from, const std::string& name,
                                    std::uint64_t generation) const = 0;
    // Appends it to a line, passes it over, or refuses it.
    virtual std::optional<Refusal> take(Turn& turn, const std::string& name, BytesView row) = 0;
    virtual void skipped(Turn& turn, const NodeId& from, const std::string& name,
                         std::uint64_t rows) = 0;
    virtual void diverged(Turn& turn, const NodeId& from, const std::string& name,
                          const Rejoin& rejoin) = 0;
  };

  Marks(Lines& lines, Taker& taker) : lines_(lines), taker_(taker) {}
  Result<void> open(Turn& turn, const Snapshot& store);
  void tell_all();  // windows have opened or closed
  void on_open(Turn& turn, const NodeId& from, const Open& open);
  void on_rows(Turn& turn, const NodeId& from, const Rows& rows);
  void end_turn(Turn& turn);
  // Of the streams by that name: the last row of each, if it was taken.
  std::vector<std::uint64_t> receipts(std::string_view name) const;

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Past {  // the newest last
    std::vector<Position> passed{};
    std::vector<Range> skipped{};
    std::vector<EventId> again{};  // stored after a retry, which an older copy would make again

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
    Epoch sender = 0;  // that opened last
    std::uint64_t nonce = 0, generation = 0;
    Number settled = 0;
    std::optional<Refusal> refusal{};
    bool due = false;        // an ack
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
  bool wrote_ = false;                    // in this turn
  std::size_t unsynced_ = 0, taken_ = 0;  // bytes; of those in this turn
};

}  // namespace headrace::outbox
