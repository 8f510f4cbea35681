// The actions about calls, which an Action (core/turn/actions.h) holds by pointer.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "core/call/calls.h"
#include "core/turn/actions.h"

namespace headrace {

// The answer to a call of this node's own program.
struct AnswerCall {
  CallNumber call = 0;
  Result<Answer> answer;
  bool changes = false;         // As call::changes().
  std::vector<JobId> unsure{};  // The jobs of an add that ended before its commit was reported.
};

// A client subscribes. Register the subscription like one of the program's own, and pass its events
// to Peer::client_event(), and its losses to Peer::client_lost().
struct ClientSubscribe {
  std::uint64_t subscription = 0;  // The Peer's number for the subscription.
  Wanted wanted;                   // Has been validated.
};
// A client publishes an event. Report the outcome with Peer::served().
struct ClientPublish {
  std::uint64_t ticket = 0;
  call::Publish event;
  std::string holder{};  // A retained event counts against this share: see Shares.
};
// A client makes a call that only the daemon answers. This action needs PeerConfig::daemon. Report
// the outcome with Peer::served().
struct ServeCall {
  std::uint64_t ticket = 0;
  call::Any call;
  bool other_user = false;  // See CallerIdentity::other_user.
};

// The error for an add whose outcome is not known.
Error unknown_outcome(const std::vector<JobId>& ids, const std::string& why);
// The error for any other change whose outcome is not known.
Error unknown_change(const std::string& why);

template <typename Large>
Boxed<Large> box(Large action) {
  return std::make_shared<Large>(std::move(action));
}

// Like std::get_if, for the actions of this file.
template <typename Large>
Large* unbox_if(const Action& action) {
  const auto* boxed = std::get_if<Boxed<Large>>(&action);
  return boxed != nullptr ? boxed->get() : nullptr;
}

}  // namespace headrace
