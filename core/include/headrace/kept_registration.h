// The registrations that a daemon stores. Each runs an action for every event on a topic. See
// Client::keep_registration() and docs/operations/daemon.md.
//
// A registration is sent and stored as text, in the form in which people write it. Only the daemon
// interprets the settings, so new settings need no change to the protocol or the client.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace headrace::wire {

struct RegistrationText {  // The texts that define a registration.
  std::string topic;       // A topic or a wildcard pattern.
  std::string action;      // The action's name, for example "log" or "exec".
  // The options of the registration and of its action, as keys and values. Each key occurs once.
  std::vector<std::pair<std::string, std::string>> settings;

  bool operator==(const RegistrationText&) const = default;
};

// A stored registration and its statistics. The counters count events since the daemon started.
struct KeptRegistration {
  std::uint64_t number = 0;   // 0 if the registration is defined in the daemon's file.
  RegistrationText text;      // Passwords are omitted.
  std::uint64_t offered = 0;  // Events that reached the registration.
  std::uint64_t acted = 0;    // Events for which the action succeeded.
  std::uint64_t failed = 0;   // Events for which the action failed.
  std::uint64_t dropped = 0;  // Events dropped because too many were waiting for the action.
  std::string error;          // The latest error of the action, or why the registration cannot run.
};

}  // namespace headrace::wire
