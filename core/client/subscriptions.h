// Subscriptions: a client's subscriptions, and their comparison with those at its node.
//
// The node counts each event of a subscription, whether it has sent or lost the event. The client
// counts what has arrived, so the difference is what it has missed. After a loss, a subscription with
// `latest` asks for the retained events again, and filters out the duplicates.
//
// Plain state, owned by the Session.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/call/calls.h"
#include "core/event/registration/latest_seen.h"
#include "core/wire/call.h"
#include "headrace/registration.h"

namespace headrace::client {

class Subscriptions final {
 public:
  struct Missed {
    std::uint64_t subscription = 0;
    std::uint64_t events = 0;
  };

  // See SessionOptions::first_token.
  explicit Subscriptions(std::uint64_t first_token) : first_token_(first_token) {}

  // Returns the call that makes the subscription at the node.
  call::Subscribe add(std::uint64_t number, Wanted wanted);
  void on_established(std::uint64_t number) {
    if (const auto found = all_.find(number); found != all_.end())
      found->second.is_established = true;
  }
  void remove(std::uint64_t number) { all_.erase(number); }
  void clear() { all_.clear(); }
  // An earlier node has counted the events that arrive at another node as missed, so the client must
  // not continue there.
  void on_other_node() { first_token_ += first_token_ != 0 ? std::uint64_t{1} << 32U : 0; }
  // Ends all subscriptions, and returns the calls that tell the node.
  std::vector<call::Any> end_all();
  bool any_established() const {
    return std::ranges::any_of(all_, [](const auto& one) { return one.second.is_established; });
  }
  bool empty() const { return all_.empty(); }
  const Wanted* find(std::uint64_t number) const;

  // Returns whether the program gets the event.
  bool on_event(const wire::ClientEventMessage& event, bool is_whole);
  // The program's buffer has dropped these events.
  void on_lost(std::uint64_t number, const std::vector<LostEvent>& lost);

  std::uint64_t digest() const;
  // Returns the calls that make the node agree with this client.
  std::vector<call::Any> compare(const wire::KnownSubscriptions& known,
                                 std::vector<Missed>& missed);
  // Returns the calls that ask for retained events again. Call it about once a second.
  std::vector<call::Any> ask_for_repeats(MonoTime now);

 private:
  struct Entry {
    Wanted wanted;
    std::uint64_t events = 0;  // The events that have arrived, or have been reported as missed.
    std::uint64_t repeats = 0;
    bool is_established = false;  // A node has had the subscription.
    LatestSeen seen{};
    bool has_lost = false;  // Since the last repeat.
    Millis pause{};         // After that repeat.
    MonoTime repeat_at{};
  };

  call::Subscribe call_for(std::uint64_t number, const Entry& entry) const;

  std::uint64_t first_token_;
  std::map<std::uint64_t, Entry> all_;
};

}  // namespace headrace::client
