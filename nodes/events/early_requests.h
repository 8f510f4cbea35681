// EarlyRequests: the requests that a node has held back, because it has just started and may not know
// their receivers yet. The requests of a topic leave in the order of their calls.
//
// Owned by the EventPlane, and guarded by its mutex.
#pragma once

#include <algorithm>
#include <list>
#include <memory>

#include "core/base/timers/events.h"
#include "core/event/event_machine.h"

namespace headrace::runtime {

class EarlyRequests final {
 public:
  struct Request {
    std::uint64_t number = 0;
    std::shared_ptr<const EventParcel> parcel;
    OpenRequests::Request open;
    MonoTime leaves_from{};  // If it has a receiver by then.
  };

  // A request for all replies waits for further receivers, but leaves time for the replies.
  static MonoTime leaves_from(const OpenRequests::Request& request, MonoTime now) {
    if (!request.all) return now;
    return now + std::min<Nanos>(timers::kListenersAnswerWithin, (request.deadline - now) / 2);
  }

  bool empty() const { return requests_.empty(); }
  std::size_t size() const { return requests_.size(); }
  void add(Request request) { requests_.push_back(std::move(request)); }
  void forget(std::uint64_t number) {
    std::erase_if(requests_, [&](const Request& one) { return one.number == number; });
  }
  // Removes and returns the requests that `is_due` chooses.
  std::list<Request> take(const auto& is_due) {
    std::list<Request> due;
    for (auto at = requests_.begin(); at != requests_.end();) {
      const auto one = at++;
      if (is_due(*one)) due.splice(due.end(), requests_, one);
    }
    return due;
  }

 private:
  std::list<Request> requests_;
};

}  // namespace headrace::runtime
