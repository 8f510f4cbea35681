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
  bool changes = false;         // the call did: call::changes()
  std::vector<JobId> unsure{};  // the jobs of an add that ended while it waited for its commit
};

// A client wants events: Peer::client_event() passes them on. Register and unregister them like a program's own.
struct ClientSubscribe {
  std::uint64_t subscription = 0;  // Peer's number
  Wanted wanted;                   // valid
};
// A client publishes; or calls what the daemon around the Peer answers, only with PeerConfig::daemon. Report with
// Peer::served.
struct ClientPublish {
  std::uint64_t ticket = 0;
  call::Publish event;
};
struct ServeCall {
  std::uint64_t ticket = 0;
  call::Any call;
  bool other_user = false;  // See CallerIdentity::other_user.
};

// What is told of an add that nobody knows the outcome of.
Error unknown_outcome(const std::vector<JobId>& ids, const std::string& why);
// Likewise of any other change.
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
