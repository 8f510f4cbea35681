// Action: what a daemon does with the events that one of its registrations is offered. One kind a
// file; action_table names them.
//
// Owned by its ActionRunner, on whose thread act() runs, one event at a time. An action may block
// there, but returns soon after `turn.stop` is requested. What it returns as an error is counted and
// shown; it never ends the registration.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "core/base/log.h"
#include "headrace/error.h"
#include "headrace/event_queue.h"
#include "headrace/node.h"
#include "headrace/topic.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

using ActionEvent = ClientEvent;  // with bytes of its own

// Of an action with one event.
struct ActionTurn {
  std::stop_token stop{};
  // Another action takes the place of this one. What that can do anew, all of it, is left to it by
  // the error kClosed.
  std::stop_token replaced{};
  // What goes wrong while act() still tries: people see it before that gives up.
  std::function<void(const std::string&)> trouble{};
  // The event is in the inbox of a durable registration, which repeats it. The action tries once.
  bool once = false;
};

class Action {
 public:
  virtual ~Action() = default;
  virtual Result<void> act(const ActionEvent& event, const ActionTurn& turn) = 0;
};

// Where an action finds itself.
struct ActionPlace {
  // Without a node, the settings are only checked. The action then creates no file and never runs.
  std::optional<std::reference_wrapper<Node>> node;
  TopicPattern topic;                              // of the registration
  OnOptions options;                               // likewise
  bool trusted = false;                            // the operator allows it commands and any file
  std::filesystem::path logs;                      // where files lie that others name
  std::string sendmail;                            // the program
  Log output;                                      // logs a line after the action's name
  bool other_user = false;                         // the client belongs to another local user

  // For a place that is not trusted: the end of a refusal, which says what to do instead.
  std::string how_to_allow() const;
  // kForbidden. `what` completes "this daemon does not allow clients to".
  tl::unexpected<Error> forbid(const std::string& what) const;
};

using MakeAction = Result<std::unique_ptr<Action>>(KeyValues& settings, const ActionPlace& place);

}  // namespace headrace::daemon
