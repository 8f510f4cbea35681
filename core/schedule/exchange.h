// Exchange: how the nodes with a store learn each other's marks.
//
// Who has changed some tells all at once, when that is on its disk. What gets lost of it is asked
// for: of one who has just come, of each in turn, and of all in a **round**, with which a node finds
// out what was done while it did not look. A cluster without schedules says nothing.
//
// Owned by the Scheduler; one thread. Any message may be lost, or come twice.
#pragma once

#include <functional>

#include "core/schedule/marks.h"
#include "headrace/limits/settings.h"

namespace headrace::schedule {

struct AskMarks {
  static constexpr wire::Kind kKind = wire::Kind::kMarksAsk;
  std::uint64_t number = 0;  // of the round
  std::uint64_t after = 0;   // up to this serial the asker has them

  void fields(auto& f) { f.number(after); }
};

struct TellMarks {
  static constexpr wire::Kind kKind = wire::Kind::kMarksTell;
  std::uint64_t number = 0;  // of the question; 0: there was none
  std::vector<Mark> marks{};
  std::uint64_t after = 0, through = 0;  // serials
  bool more = false;
  std::uint64_t digest = 0;  // of the teller's records of schedules

  void fields(auto& f) {
    f.list(marks, limits::kSettingEntries).number(after).number(through).flag(more).number(digest);
  }
};

using call::read_message;
using call::to_message;

class Exchange final {
 public:
  struct Hears {
    // False: there is no such schedule here, or not yet.
    std::function<bool(const Mark& mark)> mark;
    std::function<void(const NodeId& node, std::uint64_t serial)>
        has;                                                        // this node's marks up to there
    std::function<void(MonoTime now, const NodeId& node)> differs;  // in its records
  };
  Exchange(Marks& marks, Hears hears) : marks_(marks), hears_(std::move(hears)) {}

  // Whether that has changed. One that has started anew is told as gone first.
  bool set_there(const NodeId& node, bool there);
  bool is_there(const NodeId& node) const { return others_.contains(node); }
  std::optional<NodeId> lowest() const;
  void set_digest(std::uint64_t digest);

  void begin_round(MonoTime now);
  // Once for each: all who are there have told what they know, and have the same records. Or
  // kLongestRound has passed, and one that is silent is taken for cut off.
  bool end_round(MonoTime now);

  // `in`: behind the kind. It fails if the message is bad.
  void receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in);
  // Once a turn. `stored`: what the marks wait for to be safe.
  void end_turn(Turn& turn, const After& stored);
  MonoTime next_timer() const;

 private:
  static constexpr Millis kLongestRound{10'000};

  struct Other {
    std::uint64_t has = 0;                 // its marks, up to this serial
    std::optional<std::uint64_t> again{};  // from here, when records have come that were missing
    std::uint64_t answered = 0;            // this round
    MonoTime ask_at{};
  };
  void on(Turn& turn, const NodeId& from, Other& other, const TellMarks& tell);
  void ask_soon(Other& other, MonoTime at);
  void ask_those_due(Turn& turn);
  TellMarks page(const AskMarks& ask) const;

  Marks& marks_;
  const Hears hears_;
  std::map<NodeId, Other> others_;
  std::map<NodeId, AskMarks> asked_;  // in this turn
  std::uint64_t digest_ = 0;          // 0: there are no schedules
  std::uint64_t round_ = 1;
  std::optional<MonoTime> round_until_;
  MonoTime ask_at_{}, in_turn_at_{};
  NodeId in_turn_{};
};

}  // namespace headrace::schedule
