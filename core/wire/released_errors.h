// The sentences that have a meaning between nodes, because releases up to 0.4 send no reason.
// Those releases also read the sentences of later nodes, so none of these texts may change.
#pragma once

#include "core/base/reason.h"

namespace headrace::wire {

// The answer of a store that has retired to every change.
inline Error retired_error(const std::string& node) {
  return {Code::kForbidden,
          "node " + node +
              " has retired and handed its jobs over to other nodes: start with an empty data "
              "directory",
          Reason::kRetired};
}

inline constexpr const char* kLargeResultBegins = "the result of job ";
// A part of the cause of a wait. Release 0.3 lacks Greeting::hands_over.
inline constexpr const char* kHandsOver = "must first hand its earlier jobs over to ";
// The trouble of a replica's host, which the host also stores.
inline constexpr const char* kCopiedReplica = "it has been copied or restored";

// The reason of an error that has arrived without one from the node named `sender`.
inline Reason reason_of_released(const Error& error, const std::string& sender) {
  if (error.code == Code::kFull && error.message.starts_with(kLargeResultBegins))
    return Reason::kResultTooLarge;
  return error == retired_error(sender) ? Reason::kRetired : Reason::kNone;
}
inline bool says_hands_over(std::string_view cause) { return cause.find(kHandsOver) != cause.npos; }
inline bool says_copied(std::string_view trouble) {
  return trouble.find(kCopiedReplica) != trouble.npos;
}

}  // namespace headrace::wire
