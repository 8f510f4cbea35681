// RegistrationQueue: the events that wait for one registration's callbacks, as batches: what came
// in one frame stays together, its memory is shared, and a worker takes it at once.
//
// Where a single event must be able to give way (the registration says how many may wait, or which
// are dropped), each is a batch of its own, and has memory of its own if it is but a little of its
// frame.
//
// Owned by EventIntake. Plain state. Charged for a batch are the bytes that it keeps alive, so the
// bound holds however small the events are that a registration picks out of large frames. Limit:
// limits::kRegistrationQueueBytes for what waits, but for one event alone; the batch whose callbacks
// run is apart from that, so that a large payload costs nobody behind it its place. Retained events that
// are sent for this registration alone have a limit of their own, which holds a publisher's whole set.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "core/event/registration/asked.h"
#include "core/event/registration/drain_rate.h"
#include "core/event/registration/registration.h"
#include "core/wire/event.h"
#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/overflow_queue.h"
#include "headrace/time.h"

namespace headrace {

// Where events came from.
struct EventOrigin {
  NodeId node;
  Incarnation life = 0;
  std::shared_ptr<const void> hold;  // keeps what the events look into
  std::size_t bytes = 0;             // that `hold` keeps
  std::shared_ptr<Asked> asked{};    // of a request, which is alone in its `hold`
  bool catches_up = false;  // A retained event for one registration. It is a batch of its own.
  MonoTime published_at = kNever;  // Known only for this node's own events.
};

struct EventBatch {
  EventOrigin origin;
  std::vector<wire::EventMessage> events;  // payloads in place, never in blobs
  std::size_t next = 0;             // the first whose callback has not run
  std::size_t charge = 0;

  std::string_view topic() const { return events.front().topic; }
};

class RegistrationQueue final {
 public:
  static constexpr std::size_t kJoinedBytes = sizeof(wire::EventMessage);  // what join() charges

  explicit RegistrationQueue(const LocalRegistration& registration);

  RegistrationId id() const { return id_; }
  bool empty() const { return waiting_.empty(); }
  std::size_t charge() const { return charge_; }  // what runs included

  // Publishers wait for room, if that is worth it: see time_left(). Else older events make room.
  bool holds_back() const { return overflow_ == Overflow::kDropNewest; }
  bool fits(const EventOrigin& origin, const wire::EventMessage& event) const;
  // Events of that origin are no batch of their own: they cost next to nothing.
  bool joins(const EventOrigin& origin) const {
    return !apart_ && !waiting_.empty() && waiting_.back().origin.hold == origin.hold &&
           !origin.catches_up && !waiting_.back().origin.catches_up;
  }
  bool is_catching_up() const { return catch_ups_ > 0; }
  // So much room that going on with what is held back is worth it.
  bool roomy() const {
    return limited_bytes() <= limits::kRegistrationQueueBytes / 2 && limited_size() <= most_ / 2;
  }
  // Takes an event that joins those of its frame, if there is room. Nothing follows from that: they
  // have their turn already.
  bool join(const EventOrigin& origin, const wire::EventMessage& event) {
    if (!joins(origin) || limited_bytes() + kJoinedBytes > limits::kRegistrationQueueBytes) {
      return false;
    }
    EventBatch& batch = waiting_.back();
    batch.events.push_back(event);
    ++events_;
    batch.charge += kJoinedBytes;
    charge_ += kJoinedBytes;
    return true;
  }
  // It must fit, unless older ones make room. `expect` events of that origin are likely; `spare`
  // gives their memory. Returns how many events were dropped for it, and shows each to `evicted`.
  std::uint64_t push(const EventOrigin& origin, const wire::EventMessage& event, std::size_t expect,
                     std::vector<std::vector<wire::EventMessage>>& spare,
                     const std::function<void(const EventBatch&)>& evicted = {});
  // Not when empty(). Give it to finish(), or to put_back() if it was not run to its end.
  EventBatch take() {
    auto batch = waiting_.pop();
    last_size_ = batch.events.size();
    on_left(batch);
    taken_ += batch.charge;
    return batch;
  }
  void finish(const EventBatch& batch) {
    charge_ -= batch.charge;
    taken_ -= batch.charge;
    if (charge_ == 0) pace_ = {};  // it has caught up
  }
  void put_back(EventBatch batch) {
    taken_ -= batch.charge;
    on_entered(batch);
    waiting_.put_back(std::move(batch));
  }

  // For one that is full: how long its callbacks will take for what waits, as far as is known. `ended`
  // counts them. A queue that its program keeps short makes no slow callback quick: there it is the time
  // for a hundred events. Of a group it is that for the next one: others of the group get the events
  // that it holds back, but not what it drops.
  Nanos time_left(std::uint64_t ended, MonoTime now);

  bool scheduled = false;  // a worker takes from it, or is about to

  void invariants() const;  // see core/base/invariant.h

 private:
  std::size_t cost(const EventOrigin& origin, const wire::EventMessage& event) const;
  // The bytes and the batches that wait, without those that catch up.
  std::size_t limited_bytes() const { return charge_ - taken_ - catch_up_bytes_; }
  std::size_t limited_size() const { return waiting_.size() - catch_ups_; }
  void on_entered(const EventBatch& batch) {
    events_ += batch.events.size() - batch.next;
    if (!batch.origin.catches_up) return;
    ++catch_ups_;
    catch_up_bytes_ += batch.charge;
  }
  void on_left(const EventBatch& batch) {
    events_ -= batch.events.size() - batch.next;
    if (!batch.origin.catches_up) return;
    --catch_ups_;
    catch_up_bytes_ -= batch.charge;
  }

  RegistrationId id_;
  Overflow overflow_;
  bool apart_;        // each event is a batch of its own
  bool grouped_;      // others may take its events
  std::size_t most_;  // batches that may wait
  OverflowQueue<EventBatch> waiting_;
  std::size_t charge_ = 0;
  std::size_t taken_ = 0;                           // of that, by what runs
  std::size_t last_size_ = 0;                       // of the batch taken last
  std::size_t events_ = 0;                          // that wait
  std::size_t catch_ups_ = 0, catch_up_bytes_ = 0;  // that wait
  DrainRate pace_;
};

}  // namespace headrace
