// LatestFeed: the retained events that one node's registrations have yet to get from this node.
//
// A new registration with `latest` is owed all retained events that it matches. After a loss, all
// such registrations of the node are owed the events from the first lost one on. The receiver
// filters out what a registration has had (LatestSeen). The feed holds only numbers, so an event
// that is replaced meanwhile is never sent. Plain state with one owner.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/event/registration/registration.h"

namespace headrace {

class LatestFeed final {
 public:
  // Returns the numbers in RetainedEvents for an interest, of the events whose `seq` is at least `from`.
  using Find = std::function<std::vector<std::uint64_t>(const Interest&, std::uint64_t from)>;
  struct Owed {
    std::uint64_t number = 0;  // In RetainedEvents.
    RegistrationId registration = 0;
    auto operator<=>(const Owed&) const = default;
  };
  // A subscriber that stays too slow gets each topic again this often.
  static constexpr Millis kRepeatEvery{1'000};

  // These three ignore the interests that do not ask for retained events.
  void follow(const std::vector<Interest>& all, const Find& find);
  void add(const Interest& interest, const Find& find);
  void remove(const Interest& interest) { interests_.erase(interest.latest); }

  // The node may lack events with this `seq` or a higher one.
  void on_missed(std::uint64_t from);
  // Call this at next_timer(), and before take().
  void plan(const Find& find, MonoTime now);
  MonoTime next_timer() const { return missed_from_ && owed_.empty() ? repeat_at_ : kNever; }
  std::optional<Owed> take();  // The oldest event first.
  bool is_idle() const { return owed_.empty() && !missed_from_; }

 private:
  void owe(const Interest& interest, std::uint64_t from, const Find& find);

  std::map<RegistrationId, Interest> interests_;
  std::set<Owed> owed_;
  std::optional<std::uint64_t> missed_from_;
  MonoTime repeat_at_{};
};

}  // namespace headrace
