// The options and statistics of an event registration. OnOptions in headrace/event.h explains the
// fields of the same names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "headrace/ids.h"
#include "headrace/overflow.h"
#include "headrace/time.h"

namespace headrace {

// A topic and the OnOptions that can be sent to a node. Headrace builds this from your OnOptions.
struct Wanted {
  std::string topic;  // A topic or a wildcard pattern.
  bool sink = false;
  std::string where{};  // A selector (filter expression).
  bool phase = true;
  Micros every{0};
  std::optional<std::uint64_t> count{};  // Never 0.
  std::string group{};
  bool latest = false;
  Overflow overflow = Overflow::kDropNewest;
  // The most events that may wait, never 0. Unset: only the byte limit applies.
  std::optional<std::uint64_t> queue{};
  bool aside = false;       // Made by subscribe(), so it claims no events.
  std::string evaluator{};  // OnOptions::evaluator in its encoded form, or empty.

  bool operator==(const Wanted&) const = default;
};

// An entry of Node::registrations(). The counters count events since the registration was made.
struct RegistrationInfo {
  std::uint64_t id = 0;
  std::string topic;
  bool sink = false;
  std::string where;  // The selector, in its canonical form.
  std::string group;
  std::uint64_t offered = 0;            // Events that reached the registration's filter.
  std::uint64_t acted = 0;              // Callbacks that have finished.
  std::uint64_t failed = 0;             // Callbacks that threw an exception.
  std::uint64_t dropped = 0;            // Events lost on their way or in a full buffer.
  std::optional<std::uint64_t> left{};  // How many events remain of `count`, if that is set.
  Overflow overflow = Overflow::kDropNewest;
  std::optional<std::uint64_t> queue{};
  bool aside = false;  // Made by subscribe(), so it claims no events.
  bool phase = true;
  Micros every{0};
  std::optional<std::uint64_t> count{};
  bool latest = false;

  bool operator==(const RegistrationInfo&) const = default;
};

// Internal: an event that a subscription's buffer has dropped, and that may be a retained event.
struct LostEvent {
  NodeId node;
  std::string topic;
  EventId id;
  std::uint64_t seq = 0;
};

}  // namespace headrace
