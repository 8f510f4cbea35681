// EventLedger: the checkers of events. It is told what programs register, publish and are called
// with, asks no node what it believes, and knows the rules in their slow, obvious form.
//
// Owned by a World; one thread. What is broken goes to the Ledger.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/event/open_requests.h"
#include "core/event/registration/registration_queue.h"
#include "tools/sim/checks/ledger.h"

namespace headrace::sim {

// A registration as a program makes it.
struct Wish {
  MachineNumber machine = 0;
  std::string topic;
  bool sink = false;
  std::uint64_t least = 0;  // selects events whose `n` is at least that
  bool phase = true;
  std::string group{};
  std::uint64_t count = 0;  // evaluations; 0: no limit
  Overflow overflow = Overflow::kDropNewest;
  std::uint64_t queue = 0;
  bool latest = false;   // gets what publishers keep
  bool answers = false;  // requests
  bool aside = false;    // subscribes: gets everything there and below, and takes it from nobody
  Millis takes{0};       // each callback, of one that is slow for good
};
Wanted to_wanted(const Wish& wish);

enum class Asks : std::uint8_t { kNothing, kOne, kAll };  // answers, if it is a request

struct EventPlan {
  MachineNumber publisher = 0;
  std::string topic;
  std::uint64_t n = 0;
  std::size_t payload_bytes = 0;
  bool retain = false;
  Asks asks = Asks::kNothing;
};

class EventLedger final {
 public:
  using WishNumber = std::size_t;
  using EventNumber = std::size_t;

  explicit EventLedger(Ledger& ledger) : ledger_(ledger) {}

  WishNumber add(Wish wish);
  void remove(WishNumber number) { wishes_.at(number).gone = true; }
  void program_ended(MachineNumber machine);
  const Wish& wish(WishNumber number) const { return wishes_.at(number).wish; }
  std::vector<WishNumber> standing() const;
  WishNumber newest() const { return wishes_.size() - 1; }

  EventNumber publish(EventPlan plan);
  const EventPlan& event(EventNumber number) const { return events_.at(number); }
  Bytes params_of(EventNumber number) const;
  Bytes payload_of(EventNumber number) const;
  void delivered(WishNumber number, const EventOrigin& origin, const wire::EventMessage& event);

  // What a registration says to a request, if it answers.
  std::optional<Bytes> answer_of(WishNumber number, const wire::EventMessage& event) const;
  void answered(EventNumber number, const Result<std::vector<RawAnswer>>& answers);

  // With all faults over and all views alike: what a new registration must get of what is kept, whom
  // the next event must reach, and whether it did.
  void check_latest(WishNumber number, Check check = Check::kEventsReach);
  void expect(EventNumber number);
  void check_reach();
  // Likewise, of the events from `first` on, which all registrations want and some are too slow for.
  // One that keeps up has them all, but for the last `under_way`.
  void check_kept_up(WishNumber number, EventNumber first, std::size_t under_way);
  // A slow one has come to their end, and its node counts so many as `dropped` for it.
  void check_losses(WishNumber number, EventNumber first, std::uint64_t dropped);
  // For a registration that is older than all events: each has arrived, or is among the `counted`.
  void check_counted(WishNumber number, std::uint64_t counted);
  EventNumber next_event() const { return events_.size(); }
  std::uint64_t deliveries() const { return deliveries_; }

 private:
  struct Standing {
    Wish wish;
    bool gone = false;     // none of its callbacks may start any more
    bool over = false;     // its count has run out
    std::uint64_t acted = 0;
    std::uint64_t left = 0;  // evaluations, if they are counted
    // The last event of each publisher, in each of its lives, and topic.
    std::map<std::tuple<NodeId, Incarnation, std::string>, std::uint64_t> last;
    std::set<EventNumber> got;
  };
  using Reached = std::set<WishNumber>;

  std::optional<EventNumber> find(const wire::EventMessage& event) const;
  std::string named(WishNumber number) const;
  bool offered(const Wish& wish, const std::string& topic) const;
  void check_answers(EventNumber number);
  void wrong(Check check, WishNumber number, EventNumber event, const std::string& why);

  Ledger& ledger_;
  std::vector<Standing> wishes_;
  std::vector<EventPlan> events_;
  std::map<std::pair<EventNumber, std::string>, WishNumber> of_group_;  // whom an event went to
  std::map<std::pair<MachineNumber, std::string>, EventNumber> kept_;  // by publisher and topic
  std::map<EventNumber, Result<std::vector<RawAnswer>>> answers_;
  std::uint64_t deliveries_ = 0;

  std::optional<EventNumber> expected_;
  Reached each_;                           // each of them gets it,
  std::map<std::string, Reached> groups_;  // ... and of each group one
  Reached reached_;
};

}  // namespace headrace::sim
