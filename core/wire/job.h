// The messages of jobs between an owner and a consumer. Structs of views: they live as long as the frame.
// Each encode() appends one whole message; each decode() reads what follows the kind and fails by the Reader.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/wire/codec.h"
#include "core/wire/window.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {

// Names one dispatch of one job for ever. `life` names the store, and has a part that is drawn at each start of
// its owner, so that not even a restored copy of the store repeats a token.
struct Token {
  std::uint64_t life = 0;
  std::uint64_t number = 0;  // grows with each dispatch, through all lives
  auto operator<=>(const Token&) const = default;
};

// A payload travels in its message, or before it in blobs that the message names.
struct PayloadRef {
  BytesView inlined;
  std::uint64_t blob = 0;  // 0: inlined
};

inline constexpr std::size_t kNotesBytes = limits::kKeptBytes + limits::kLogLines * (limits::kLogLineBytes + 8);

// Dispatch: run this job.
struct JobItem {
  WindowId window;
  ItemHead head;
  Token token;
  std::uint64_t job_number = 0;
  JobId id;
  BytesView topic;
  std::uint32_t attempt = 1;
  std::uint32_t deliveries = 1;
  BytesView params;
  PayloadRef payload;
  WallTime added{};
  BytesView terms{};  // job::Terms, if they are not the usual ones
  std::uint8_t priority = 4;
  bool last_attempt = false;
};
void encode(Bytes& out, const JobItem& item);
bool decode(Reader& in, JobItem& item);

// Of the last attempt: some hundred frames.
inline constexpr std::size_t kTracebackBytes = 8 * limits::kErrorBytes;

// A run has ended. Repeated until answered.
struct JobDone {
  Token token;
  std::uint64_t job_number = 0;
  std::uint8_t end = 0;  // JobEnd::Kind
  BytesView result;
  BytesView error;
  std::optional<Millis> retry_after;
  BytesView traceback{};
  std::uint64_t blob = 0;  // if set, the result: one larger than limits::kResultInRow
  Micros took{};
  BytesView notes{};             // job::Notes, if the owner may not have them
  std::uint64_t outputs = 0;     // so many bytes at the end of the result are none of it, but jobs to add
  // These two are sent only if one of them is set.
  bool cannot_run = false;  // `end` counts only if no other consumer is left to try the job
  bool may_pause = false;   // the consumer agrees to be paused if it keeps failing
  // The job has a deadline, and its handler has succeeded before it. Sent only if set.
  bool in_time = false;
};
void encode(Bytes& out, const JobDone& done);
bool decode(Reader& in, JobDone& done);

// What became of completions: each token with whether it was accepted. One life a message.
struct JobDoneAck {
  std::uint64_t life = 0;
  std::vector<std::uint64_t> accepted;
  std::vector<std::uint64_t> refused;
};
void encode(Bytes& out, const JobDoneAck& ack);
bool decode(Reader& in, JobDoneAck& ack);

// A job by its number at the owner, with the dispatch that is meant.
struct JobClaim {
  std::uint64_t job_number = 0;
  Token token;
};

// Will not run these: uncharged.
struct JobHandBack {
  std::vector<JobClaim> jobs;
  bool started = false;  // Their handlers had started.
};
void encode(Bytes& out, const JobHandBack& back);
bool decode(Reader& in, JobHandBack& back);

// Everything that the consumer's node holds of this owner's earlier lives, running or finished and unanswered,
// among the job numbers from `first` to `last`: more than limits::kClaims go in several messages.
// A recorded dispatch to this life of the consumer that is not listed is not held. Renews the leases of the rest.
// Sent when the owner is met in a new life, and each period until acknowledged with nothing left to claim.
struct JobClaims {
  std::vector<JobClaim> jobs;
  std::uint64_t first = 0;
  std::uint64_t last = UINT64_MAX;
};
void encode(Bytes& out, const JobClaims& claims);
bool decode(Reader& in, JobClaims& claims);
// All of them in ascending order, in as many messages as that takes; in one if there are none.
std::vector<JobClaims> in_messages(std::vector<JobClaim> claims);

// Claims heard; these of them are not current any more.
struct JobClaimsAck {
  std::vector<JobClaim> refused;
};
void encode(Bytes& out, const JobClaimsAck& ack);
bool decode(Reader& in, JobClaimsAck& ack);

}  // namespace headrace::wire
