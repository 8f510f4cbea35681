// An interest in a topic: as its node keeps it, and as all members know it. Values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "core/event/registration/named_filter.h"
#include "core/selector/selector.h"
#include "headrace/error.h"
#include "headrace/registration.h"
#include "headrace/time.h"
#include "headrace/topic.h"

namespace headrace {

using RegistrationId = std::uint64_t;  // counted by the node, never reused in its life

inline constexpr std::chrono::hours kEveryMost{24 * 365};

// It acts on an event that it is offered if its evaluator's answer is `phase`. The evaluator says
// yes if `where` selects the event, `every` has passed since it last said so, and the program's own
// code, if there is any, agrees.
struct LocalRegistration {
  RegistrationId id = 0;
  TopicPattern pattern;
  bool sink = false;  // offered the event even if a more specific topic was delivered
  Selector where{};
  bool phase = true;
  Nanos every{0};
  std::optional<std::uint64_t> count{};  // evaluations, then it ends; nothing: no limit
  std::string group{};  // of those in the cluster with this name, one is offered each event
  // The program evaluates each event itself, when the callback's turn comes.
  bool by_program = false;
  bool latest = false;  // gets the last events that publishers keep, before newer ones
  Overflow overflow = Overflow::kDropNewest;
  std::optional<std::size_t> queue{};  // events that may wait; nothing: their bytes are the limit
  // A plain subscription: a sink that takes no event from anybody, as it never counts as delivered.
  bool aside = false;
  NamedFilter::Shared question{};  // then `by_program`, for events that bring no verdict
  bool reports_losses = false;  // See EventMachine::Output::losses.
  bool is_paused = false;       // See EventMachine::set_paused().
  std::uint64_t copy = 0;       // See Interest. LocalRegistrations sets it.
};

// kInvalid for a topic or selector that is none, and for what contradicts itself. No id yet.
Result<LocalRegistration> to_registration(const Wanted& wanted, bool by_program = false);

// What was asked for; nothing has been counted.
RegistrationInfo info_of(const LocalRegistration& registration);

// What a node wants of one topic or pattern, as far as publishers need to know it: they evaluate
// what needs no memory. Registrations that want the same are one interest.
struct Interest {
  std::string topic;  // or a pattern
  bool sink = false;
  bool phase = true;    // false: the events that `where` does not select
  std::string where{};  // a selector in its canonical form, perhaps behind a NamedFilter; empty: every event
  std::string group{};
  // The registration, if it asks for the latest events; so it is an interest of its own.
  RegistrationId latest = 0;
  bool aside = false;  // see LocalRegistration
  // Tells an interest from an equal one that was paused, whose misses a new registration must not inherit.
  std::uint64_t copy = 0;
  // Comparisons ignore these two fields.
  std::uint64_t id = 0;    // For tallies. A node gives no ID twice. 0: nothing is counted.
  bool is_paused = false;  // Publishers only count the events, and send none.

  auto key() const { return std::tie(topic, sink, phase, where, group, latest, aside, copy); }
  std::strong_ordering operator<=>(const Interest& other) const { return key() <=> other.key(); }
  bool operator==(const Interest& other) const { return key() == other.key(); }
};

Interest interest_of(const LocalRegistration& registration);

struct InterestChange {
  Interest interest;
  bool held = true;  // false: by no registration any more. A held interest may have a new `is_paused`.

  bool operator==(const InterestChange&) const = default;
};

}  // namespace headrace
