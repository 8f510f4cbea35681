// Marks: how far each schedule has come, as far as this node knows, and the rows that say so.
//
// Who fires writes the mark with the job. The other nodes with a store keep a copy: to stand in from
// there, and to show it. Two marks merge to one that is behind neither, in whatever order they meet.
// Owned by the Scheduler; one thread.
#pragma once

#include <map>
#include <set>

#include "core/call/schedule_codec.h"
#include "core/turn/turn.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/schedules.h"

namespace headrace::schedule {

struct Mark {
  std::string name{};
  std::uint64_t born = 0;  // as its record
  WallTime through{};      // all times up to here are seen to
  std::optional<Firing> last{};
  std::optional<ScheduleOutcome> outcome{};
  ScheduleCounts counts{};
  std::string refusal{};  // of the last time, if it was refused
  // What the node did itself; never merged.
  std::vector<WallTime> stood_in{};  // has jobs for these, of which the home has not heard
  WallTime made{};                   // the last time for which it made a job as the home

  // Whether anything has changed.
  bool merge(const Mark& other);
  bool merge(const ScheduleOutcome& ended);
  bool last_is_open() const { return last && (!outcome || outcome->job != last->id); }

  void fields(auto& f) {
    f.text(name, limits::kScheduleNameBytes).number(born);
    f.time(through).maybe(last).maybe(outcome).one(counts).text(refusal, limits::kErrorBytes);
    call::instants(f, stood_in, limits::kStoodIn);
    f.time(made);
  }
};

class Marks final {
 public:
  // Once, first. Rows that cannot be read are set aside, with a note. kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  // Valid until erase(). Empty if there was none, or that of an earlier schedule of this name.
  Mark& of(const std::string& name, std::uint64_t born);
  void erase(const std::string& name);
  std::vector<std::string> names() const;

  // `own`: by this node, which then tells the others.
  void changed(const Mark& mark, bool own);
  // Each change has the next serial of this life.
  std::uint64_t serial() const { return serial_; }
  std::uint64_t serial_of(const std::string& name) const { return held_.at(name).serial; }
  const std::map<std::uint64_t, const Mark*>& by_serial() const { return by_serial_; }

  static WriteBatch row_of(const Mark& mark);
  bool has_rows() const { return !unwritten_.empty(); }
  WriteBatch take_rows();
  std::vector<Mark> take_news();

 private:
  struct Held {
    Mark mark;
    std::uint64_t serial = 0;  // 0: it is empty
  };
  void number(Held& held);

  std::map<std::string, Held> held_;
  std::map<std::uint64_t, const Mark*> by_serial_;
  std::uint64_t serial_ = 0;
  std::set<std::string> unwritten_, news_;
};

}  // namespace headrace::schedule
