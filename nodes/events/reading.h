// What connects the reader of an EventQueue to the node that fills the queue. No thread waits
// while the reader is busy. Any thread may call these functions, also after the node has closed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "headrace/time.h"

namespace headrace::runtime {

// A request or a durable event that is handled after its callback has returned. If the last
// reference goes without finish(), a requester gets no reply and a durable event is delivered
// again.
class Handling {
 public:
  virtual ~Handling() = default;
  // Call it at most once. `failure` is the error of a handler that failed.
  virtual void finish(const std::optional<std::string>& failure) = 0;
  // Instead of finish(): the handler failed, and another attempt would not help.
  virtual void give_up(const std::string& failure) { finish(failure); }
  // Whether a handler that takes this long would finish after the requester has given up.
  virtual bool is_late(Nanos /*takes*/) { return false; }
  virtual MonoTime expires() const { return kNever; }  // When the requester gives up.
};

// The registration that fills an EventQueue.
class Feeder {
 public:
  virtual ~Feeder() = default;
  virtual std::uint64_t id() const = 0;
  // Continues to fill the queue after EventQueue::pause().
  virtual void resume() = 0;
  // Accepts no more events. The queue closes once it has the events that were accepted.
  virtual void drain() = 0;
  // Passes the number of events that the registration has dropped to the queue.
  virtual void report_drops() = 0;
  // Counts an event whose handler failed.
  virtual void count_failure() = 0;
};

}  // namespace headrace::runtime
