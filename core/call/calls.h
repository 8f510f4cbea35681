// Calls: what a program asks of its node, a client of a node elsewhere, and a node without a store of its
// owner. Each is one type: its kind on the wire, its answer, and its fields, for all who ask, pass on and
// answer it. `kChanges`: without an answer nobody knows whether it was done, and that is told.
//
// For authorization, each type declares its action (`kAction`, or `action()` if the fields decide).
// For routing, each type declares `kServer`.
//
// The types stand in the headers *_calls.h. Include only the header that you need, because each new
// call recompiles all users of this one. docs/internals/contributing.md shows how to add a call.
//
// On the wire a call is [kind, number, fields...]: `number` is the caller's, and comes back in the reply. One
// that was not answered is asked again: with `repeat` set, or an id that says that it is the same.
//
// Calls with a payload take the data lane, pieces of large payloads first. A reply that says kFull: too much
// is under way, ask again later.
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
#include "core/wire/frame.h"

namespace headrace::call {

// All of them: who passes calls on, or answers them, sees from here what there is.
using Any =
    std::variant<Hello, AddJobs, AddPart, GetJob, FindJobs, WaitJob, ChangeJobs, ChangeQueue,
                 ViewQueues, ListMembers, ListRegistrations, Publish, Subscribe, Unsubscribe,
                 ChangeSetting, ReadSettings, KeepRegistration, ListKept, RemoveKept, ReadDurable,
                 Transact, Declare, ViewOutbox, ChangeOutbox, MoveQueue, HandOver, ChangeSchedule,
                 ViewSchedules, FindIds, ResumeWorkers, ReadMetrics, ReadReport, ReadQueueMetrics,
                 Revoke, Reload, PreviewReload, RetireDaemon, ViewDaemon, ReadHistory, ReadActivity,
                 ViewReplica, ChangeReplicas>;

// A node of release 0.1 would leave it without an answer; and what its caller is told instead.
bool needs_queues(const Any& call);
Error has_no_queues(const std::string& node, const Any& call);
// What the call's type declares as its Need, or null.
const Need* need_of(const Any& call);
// The error for a node of this level, which lacks the feature.
Error needs_upgrade(const std::string& node, ProtocolLevel level, const Need& need);

// kInvalid names the job.
Result<AddJobs> add_of(std::vector<JobSpec> specs);

// What it holds, about.
std::size_t bytes_of(const NewJob& job);
std::size_t bytes_of(const Any& call);
bool changes(const Any& call);
bool adds(const Any& call);  // jobs or durable events
Action action_of(const Any& call);
// The field `follows` of a call that keeps its order, or null for any other call.
std::uint64_t* follows_of(Any& call);

// Appends the message. `repeat`: it was asked before.
void encode(Bytes& out, std::uint64_t number, Any& call, bool repeat, const Cut& cut);
// `in`: behind the number, at the end of which the message ends. Nothing if there is no such kind, a piece of
// the payload was lost, or the message is malformed; then `in` has failed.
std::optional<Any> decode(wire::Reader& in, Kind kind, const Join& join);
bool is_call(Kind kind);

// Calls that may carry a payload take the data lane, and so does a large setting.
wire::Lane lane_of(const Any& call, BytesView message);

}  // namespace headrace::call
