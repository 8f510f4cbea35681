// Calls: the requests from a program to its node, from a client to a remote node, and from a node
// without a store to its owner node. Each call is one type, which declares its kind on the wire,
// its answer and its fields. `kChanges` marks a call that changes state. If such a call gets no
// answer, the error tells the caller that the outcome is unknown.
//
// For authorization, each type declares its action (`kAction`, or `action()` if the fields decide).
// For routing, each type declares `kServer`.
//
// The types are in the headers *_calls.h. Include only the header that you need, because each new
// call recompiles all users of this one. docs/internals/contributing.md shows how to add a call.
//
// On the wire, a call is [kind, number, fields...]. The caller chooses `number`, and the reply
// repeats it. An unanswered call is sent again, with `repeat` set or with an ID that identifies it.
//
// Calls with a payload take the data lane, and the pieces of a large payload go first. The reply
// kFull means that too much is in progress, and that the caller should try again later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/call/activity_calls.h"
#include "core/call/durable_calls.h"
#include "core/call/event_calls.h"
#include "core/call/host_calls.h"
#include "core/call/job_calls.h"
#include "core/call/node_calls.h"
#include "core/call/queue_calls.h"
#include "core/call/replica_calls.h"
#include "core/call/report_calls.h"
#include "core/call/schedule_calls.h"
#include "core/call/succession_calls.h"
#include "core/call/workflow/fact_calls.h"
#include "core/wire/frame.h"

namespace headrace::call {

// All call types, for the code that forwards or answers calls.
using Any =
    std::variant<Hello, AddJobs, AddPart, GetJob, FindJobs, WaitJob, ChangeJobs, ChangeQueue,
                 ViewQueues, ListMembers, ListRegistrations, Publish, Subscribe, Unsubscribe,
                 ChangeSetting, ReadSettings, KeepRegistration, ListKept, RemoveKept, ReadDurable,
                 Transact, Declare, ViewOutbox, ChangeOutbox, MoveQueue, HandOver, ChangeSchedule,
                 ViewSchedules, FindIds, ResumeWorkers, ReadMetrics, ReadReport, ReadQueueMetrics,
                 Revoke, Reload, PreviewReload, RetireDaemon, ViewDaemon, ReadHistory, ReadActivity,
                 ViewReplica, ChangeReplicas, ReadParts, FindWaits, PutOutcomes, ReadQueueHistory,
                 FindAdds, KeepIds, ExchangeFacts, ConfirmStops, RetryParents, RetryStep,
                 CountWorkflow>;

// Checks the specs and builds the call. The message of kInvalid names the invalid job.
Result<AddJobs> add_of(std::vector<JobSpec> specs);

// The approximate size in memory.
std::size_t bytes_of(const NewJob& job);
std::size_t bytes_of(const Any& call);
bool changes(const Any& call);
bool adds(const Any& call);  // Whether the call stores jobs or durable events.
Action action_of(const Any& call);
// The field `follows` of a call that keeps its order, or null for any other call.
std::uint64_t* follows_of(Any& call);
AddLabel* label_of(Any& call);  // Null for the same calls.

// Appends the message to `out`. `repeat` says that the call was sent before.
void encode(Bytes& out, std::uint64_t number, Any& call, bool repeat, const Cut& cut);
// `in` must be positioned after the call number, and end with the message. Returns nothing if the
// kind is unknown, a piece of the payload was lost, or the message is malformed (then `in` fails).
std::optional<Any> decode(wire::Reader& in, Kind kind, const Join& join);
bool is_call(Kind kind);
bool only_reads(const Any& call);  // Such a call is dropped when its caller gives up.
// The message that ends the call at the node that serves it. Empty if there is none.
Bytes cancellation(std::uint64_t number, const Any& call);

// Calls that may carry a payload take the data lane, and so does a large setting.
wire::Lane lane_of(const Any& call, BytesView message);

}  // namespace headrace::call
