// The reasons that tell errors of one code apart. Code decides by these, and never by a message.
#pragma once

#include "headrace/error.h"

namespace headrace {

// The numbers are part of the wire protocol.
enum class Error::Reason : std::uint8_t {
  kNone = 0,
  kRetired = 1,         // The node that gives this answer has retired.
  kResultTooLarge = 2,  // The job's result exceeds the size that the caller accepts.
  kBatchTooLarge = 3,   // A client cannot send these jobs in one call.
  kCommitTooLarge = 4,  // For a transaction, a workflow, a job's outputs or a row of an outbox.
  kParamsTooLarge = 5,
  kDamaged = 6,        // The store's files have wrong contents.
  kIoFailed = 7,       // The system has failed to read or write the store's files.
  kNoDescriptors = 8,  // The process or the system cannot open another file.
  kOtherOwner = 9,     // The node would not store this copy of an add at the demanded owner.
  kOtherVersion = 10,  // The client's node has another protocol version.
  kNeedsForce = 11,    // The operation would do harm, and the caller has not accepted that.
  kBacklogFull = 12,   // A durable registration, or the unmatched events, have reached the limit.
  kNoSuchQueue = 13,
  kArrivedLate =
      14,  // A client's request has reached its node after its deadline, and was not sent on.
};
using Reason = Error::Reason;

inline tl::unexpected<Error> fail(Code code, Reason reason, std::string message) {
  return fail(Error{code, std::move(message), reason});
}

// Puts `context` before the message, and keeps the code and the reason.
inline tl::unexpected<Error> fail(const std::string& context, const Error& cause) {
  return fail(cause.code, cause.reason, context + cause.message);
}

// Refuses an operation for a harm that the caller can accept. `why` names the harm and the safe way.
inline Error needs_force(const std::string& why, Code code = Code::kInvalid) {
  return {code, why + "; to go ahead anyway, pass --yes (Python and C++: force)",
          Reason::kNeedsForce};
}

}  // namespace headrace
