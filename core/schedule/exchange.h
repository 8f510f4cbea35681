// Exchange: how the nodes with a store learn each other's schedule marks (marks.h).
//
// A node sends its changed marks to all others once the change is on disk. To repair losses, a node
// asks each new member, and all members in turn. In a *round* it asks all members at once, to learn
// what fired while it was not watching. A cluster without schedules sends nothing.
//
// Owned by the Scheduler. One thread. Any message may be lost or duplicated.
#pragma once

#include <functional>

#include "core/schedule/marks.h"
#include "headrace/limits/settings.h"

namespace headrace::schedule {

struct AskMarks {
  static constexpr wire::Kind kKind = wire::Kind::kMarksAsk;
  std::uint64_t number = 0;  // The number of the round.
  std::uint64_t after = 0;   // The asking node has the marks up to this serial.

  void fields(auto& f) { f.number(after); }
};

struct TellMarks {
  static constexpr wire::Kind kKind = wire::Kind::kMarksTell;
  std::uint64_t number = 0;  // AskMarks::number, or 0 if nobody asked.
  std::vector<Mark> marks{};
  std::uint64_t after = 0, through = 0;  // The range of serials that `marks` covers.
  bool more = false;
  std::uint64_t digest = 0;  // A hash of the sender's schedule records.

  void fields(auto& f) {
    f.list(marks, limits::kSettingEntries).number(after).number(through).flag(more).number(digest);
  }
};

using call::read_message;
using call::to_message;

class Exchange final {
 public:
  // The callbacks for what arrives.
  struct Hears {
    // Returns false if the schedule is not known here, or not yet.
    std::function<bool(const Mark& mark)> mark;
    // `node` has this node's marks up to `serial`.
    std::function<void(const NodeId& node, std::uint64_t serial)> has;
    std::function<void(MonoTime now, const NodeId& node)> differs;  // `node` has different records.
    // `node` has the same records, and all its marks have arrived.
    std::function<void(WallTime now, const NodeId& node)> complete;
  };
  Exchange(Marks& marks, Hears hears) : marks_(marks), hears_(std::move(hears)) {}

  // Returns whether the state has changed. Report a restarted node as gone first.
  bool set_there(const NodeId& node, bool there);
  bool is_there(const NodeId& node) const { return others_.contains(node); }
  std::optional<NodeId> lowest() const;
  void set_digest(std::uint64_t digest);

  void begin_round(MonoTime now);
  // Returns true once for each round: when all live nodes have sent their marks and have the same
  // records, or after kLongestRound. A silent node is then assumed to be cut off.
  bool end_round(MonoTime now);

  // Asks the nodes that have not reported this node's records yet. Repeat it after kAskAgain.
  void compare_records(MonoTime now);
  // Whether all live nodes have reported the same records, if the comparison began at `since`. A
  // node that is silent for kSilence is assumed to be cut off. True after kLongestRound.
  bool records_agree(MonoTime now, MonoTime since) const;
  static constexpr Millis kAskAgain{250};

  // `in` must be positioned after the kind. A malformed message makes `in` fail.
  void receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in);
  // Call once in each turn. Outgoing marks wait for `stored`, which makes them durable.
  void end_turn(Turn& turn, const After& stored);
  MonoTime next_timer() const;

 private:
  static constexpr Millis kLongestRound{10'000};
  // A node that has stalled for this long begins a round before it fires anything.
  static constexpr Millis kSilence{2'000};

  struct Other {
    std::uint64_t has = 0;                 // This node has its marks up to this serial.
    std::optional<std::uint64_t> again{};  // Where to ask again once missing records have arrived.
    std::uint64_t answered = 0;            // The last round that it has answered.
    MonoTime ask_at{};
    std::uint64_t digest = 0;  // Of its records, in its last answer.
    MonoTime answered_at{};
    bool comparing = false;  // compare_records() awaits its answer.
  };
  void on(Turn& turn, const NodeId& from, Other& other, const TellMarks& tell);
  void ask_soon(Other& other, MonoTime at);
  void ask_those_due(Turn& turn);
  TellMarks page(const AskMarks& ask) const;

  Marks& marks_;
  const Hears hears_;
  std::map<NodeId, Other> others_;
  std::map<NodeId, AskMarks> asked_;  // The requests of this turn.
  std::uint64_t digest_ = 0;          // 0: there are no schedules
  std::uint64_t round_ = 1;
  std::optional<MonoTime> round_until_;
  MonoTime ask_at_{}, in_turn_at_{};
  NodeId in_turn_{};
};

}  // namespace headrace::schedule
