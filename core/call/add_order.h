// Keeps the adds of one caller in order on their way to a node, through losses and restarts.
//
// An add here is a call that stores jobs or durable events: AddJobs or Transact. Each add names the
// caller's previous unanswered add in its field `follows`. The receiver (AddGate) ignores an add
// whose predecessor has not arrived. The caller (AddOrder) repeats its unanswered adds from the
// oldest on, under one timer. This is go-back-N, with call numbers as sequence numbers.
//
// Both classes are state machines for one thread. They hold call numbers, not the calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>

#include "core/base/timers/calls.h"
#include "core/call/calls.h"
#include "headrace/limits/node.h"

namespace headrace::call {

class AddOrder final {
 public:
  struct Next {
    std::uint64_t number = 0;
    std::uint64_t follows = 0;
  };

  void open(std::uint64_t number, const Any& call);  // Numbers must ascend.
  bool empty() const { return adds_.empty(); }
  bool has(std::uint64_t number) const { return adds_.contains(number); }
  std::uint64_t oldest() const { return adds_.begin()->first; }  // Not if empty().
  // The add that is to be sent now, if any. Call this until it returns nothing, after every input.
  std::optional<Next> next(MonoTime now);
  // Fills in `follows` and the label of the add that next() has just returned. An add that has the
  // label of another caller keeps that label. `caller` must not be 0.
  void prepare(const Next& next, Any& call, std::uint64_t caller);
  // These two ignore a number that is not open.
  void answered(MonoTime now, std::uint64_t number);
  void give_up(std::uint64_t number);

  // The receiver has restarted, or is reachable again: every unanswered add is due.
  void start_over() { go_back(kWindowBytes); }
  // When the oldest add has been unanswered for too long. Then call time_out() or keep_waiting().
  MonoTime repeat_at() const { return repeat_at_; }
  // The receiver may only be slow, so few adds are repeated at first, and more with each answer.
  void time_out() { go_back(kProbeBytes); }
  void keep_waiting(MonoTime now, Millis span = timers::kRepeatEvery) { repeat_at_ = now + span; }

 private:
  // A full link drops its oldest frames, which are the ones that all later adds wait for. So from
  // a repeat on, until all adds are answered, no more is in flight than a link holds.
  static constexpr std::size_t kWindowBytes = limits::kLinkBytes / 2;
  static constexpr std::size_t kProbeBytes = 256 << 10;
  static constexpr std::size_t kNoWindow = SIZE_MAX;

  struct Add {
    std::size_t bytes = 0;
    bool is_job_add = false;
    std::size_t calls = 1;   // A joined add counts as the single adds that it holds.
    bool looked_up = false;  // It was repeated, so the receiver looks for its jobs on disk.
    // Set when the add is first sent. No later add with this caller's label has a lower position.
    std::uint64_t position = 0;
  };

  void go_back(std::size_t window);

  std::map<std::uint64_t, Add> adds_;  // The unanswered adds.
  std::uint64_t cursor_ = 0;           // The last add that was sent since go_back().
  std::uint64_t highest_sent_ = 0;
  std::uint64_t next_position_ = 1;
  std::size_t calls_in_flight_ = 0, bytes_in_flight_ = 0;  // Of the adds up to the cursor.
  std::size_t window_ = kNoWindow;
  std::size_t looked_up_ = 0;
  MonoTime repeat_at_ = kNever;
};

class AddGate final {
 public:
  // Whether add `number` of the caller `source` is in order. If so, it counts as arrived.
  bool passes(const Bytes& source, std::uint64_t number, std::uint64_t follows);

 private:
  // At least this many recent callers are remembered. A forgotten caller repeats its adds once.
  static constexpr std::size_t kCallers = 4'096;

  std::unordered_map<Bytes, std::uint64_t> recent_, older_;  // The highest number that has passed.
};

}  // namespace headrace::call
