// Stage: the virtual time, random numbers and trace that all parts of one run share.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "tools/sim/trace.h"

namespace headrace::sim::raft {

// How often each thing has happened. The counts show that a run has reached the rare cases.
using Counts = std::map<std::string, std::uint64_t>;

// Ends the run. what() is the guarantee that does not hold.
class Violation final : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

inline void require(bool condition, const char* guarantee) {
  if (!condition) throw Violation(guarantee);
}

class Stage final {
 public:
  Stage(std::uint64_t seed, std::ostream* out) : random(seed), trace(out) {}

  MonoTime now() const { return now_; }
  // Events of the same time keep their order.
  void at(MonoTime time, std::function<void()> event) {
    events_.push_back({std::max(time, now_), ++serial_, std::move(event)});
    std::ranges::push_heap(events_, is_later);
  }
  void after(Nanos delay, std::function<void()> event) { at(now_ + delay, std::move(event)); }
  void run_for(Nanos span) {
    const MonoTime end = now_ + span;
    while (!events_.empty() && events_.front().time <= end) {
      std::ranges::pop_heap(events_, is_later);
      const Event event = std::move(events_.back());
      events_.pop_back();
      now_ = event.time;
      event.run();
    }
    now_ = end;
  }

  Nanos between(Nanos least, Nanos most) {
    return Nanos{random.between(least.count(), most.count())};
  }
  // Short and long spans are equally likely, by order of magnitude.
  Nanos up_to(Nanos most) { return between({}, most / (1 << random.below(10))); }
  template <typename Value>
  Value one_of(std::initializer_list<Value> values) {
    return values.begin()[random.below(values.size())];
  }
  // Counts `what`, and writes it to the trace.
  void record(const std::string& who, const std::string& what, const std::string& detail = {}) {
    ++counts[what];
    trace.line(now_, who + ": " + what + (detail.empty() ? "" : ": " + detail));
  }

  Random random;
  Trace trace;
  Counts counts;

 private:
  struct Event {
    MonoTime time;
    std::uint64_t serial = 0;
    std::function<void()> run;
  };
  static bool is_later(const Event& a, const Event& b) {
    return a.time != b.time ? a.time > b.time : a.serial > b.serial;
  }

  MonoTime now_{std::chrono::seconds{1000}};
  std::uint64_t serial_ = 0;
  std::vector<Event> events_;
};

}  // namespace headrace::sim::raft
