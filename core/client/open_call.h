// One call of a client, from the caller's Request to its Completion. These are plain values.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "core/call/calls.h"
#include "core/wire/frame.h"

namespace headrace::client {

using timers::kRepeatEvery;

struct Request {
  using Done = std::function<void(Result<Answer> answer)>;

  call::Any call;
  Deadline deadline{};
  Millis patience{0};  // How long the node may wait before it answers.
  Done done{};
  bool in_rounds = false;  // The call is a WaitJob that is repeated until the job has finished.
  MonoTime rounds_until = kNever;  // The first answer after this time ends such a call.
  bool joins = false;  // An add may share its call with others, because nobody will cancel it.
  bool is_large_add = false;  // The add is too large for one message. See core/call/large_add.h.
  MonoTime replies_until = kNever;  // For a request: the end of its timeout.

  // Whether a second copy of the call does no harm.
  bool repeatable() const { return !std::holds_alternative<call::Publish>(call); }
};

struct OpenCall {
  Request request;
  std::size_t bytes = 0;
  wire::Lane lane = wire::Lane::kControl;  // The lane on which the call was last sent.
  bool sent = false;                       // The call may have reached a node.
  NodeId owner{};                          // The node's owner when the call was first sent.
  bool parked = false;  // The call was sent earlier, and the current node may have another owner.
  bool left_at_other_node = false;      // An earlier node may still pass its copy on to the owner.
  bool left_in_connection = false;      // A broken connection may still deliver its copy.
  bool pauses = false;                  // The call is between two rounds.
  unsigned skipped_repeats = 0;         // They were skipped while a large answer was arriving.
  unsigned breaks = 0;                  // How often the connection broke during the call.
  std::string wait_cause{};             // The last known reason why there is no answer yet.
  MonoTime due{};                       // When the call is repeated or times out.
  std::vector<Request::Done> adders{};  // A joined add has these callbacks, one for each job.
  std::uint64_t copy = 0;               // The position of its last copy among all sent calls.
  MonoTime advanced_at{};               // When the node last reported progress beyond itself.
  bool had_time_to_connect = false;
  unsigned open_copies = 0;  // The sent copies that were not refused with Reason::kOtherOwner.

  // The error for giving up now. Its code is kOutcomeUnknown if the call may have had an effect.
  Error error(bool online, const std::string& why) const;
};

// A call that has ended. The driver decodes the answer and runs the callbacks outside its lock.
struct Completion {
  using Invoke = void (*)(const Request::Done& done, Result<Answer> answer);

  OpenCall call;
  std::optional<Result<Answer>> answer{};  // Empty if the answer is still encoded in `body`.
  Bytes body{};

  // Passes each callback of the call to `invoke`, with its answer. Call this function once.
  void deliver(WallTime now, Invoke invoke);
};
using Completions = std::vector<Completion>;

Error malformed_answer();
Result<Answer> decode_answer(WallTime now, const call::Any& call, BytesView body);

}  // namespace headrace::client
