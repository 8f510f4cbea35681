// What a Peer asks of the world around it: of a node with its sockets, disk and threads, or of the simulator.
//
// Actions come out of Peer::end_turn() in the order in which they are to be done, and only once the commit that they
// depend on has reached its level: whoever carries them out need not know the rule.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/log.h"
#include "core/store/batch.h"
#include "core/store/store.h"
#include "core/turn/after.h"
#include "core/wire/frame.h"
#include "core/wire/kinds.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"

namespace headrace {

class Turn;

namespace job {
struct HeldJob;
using ConsumerNumber = std::uint32_t;
using RunId = std::uint64_t;
}  // namespace job

// Runs on the read thread, against a snapshot that holds what it waits for; what it returns then runs on
// the machine's thread, as an input.
using Continuation = std::function<void(Turn& turn)>;
using ReadTask = std::function<Continuation(const Snapshot& snapshot)>;

// Write `batch` after those with lower numbers; several may be joined. Report with Peer::on_commit.
struct Commit {
  CommitNumber number = 0;
  Level level = Level::kDisk;  // kDisk: synced; kOs: written, synced with the next kDisk, at the latest after a second
  WriteBatch batch;
  bool early = false;  // kDisk, and something waits for its being written alone: report that, too
  bool damage = false;  // see Turn::found_damage(); the batch may be empty
};

// Read once every commit up to `after` has been written (and synced, if of level kDisk). Report the continuation
// with Peer::on_read.
struct Read {
  CommitNumber after = 0;
  ReadTask task;
  bool search = false;  // of the slow class, for which no queue waits
};

// To a node that Reach has named. Messages of one lane to one node keep their order; they may share a frame.
struct Send {
  NodeId to;
  wire::Lane lane = wire::Lane::kControl;
  Bytes message;
};
// To whoever lives at a control endpoint.
struct SendEndpoint {
  std::string endpoint;
  Bytes message;
  NodeId to{};  // Unless this is zero, any other node at the endpoint ignores the message.
};
// To a client, by the routing id that its frames came with. On the control lane.
struct SendClient {
  Bytes routing_id;
  Bytes message;
};

// A node can be reached there from now on; frames to it name `incarnation`. Replaces what was said before: another
// incarnation or endpoint means another process, to which nothing that waits for the old one may go.
struct Reach {
  NodeId node;
  Incarnation incarnation = 0;
  std::string control;
  std::string data;
  // As in wire::Description: at which of its addresses it is nearest, the reader knows.
  std::vector<std::string> hosts{};
  std::uint64_t loopback = 0;
  bool moved = false;  // the same process as before, elsewhere: what waits for it stays
  Bytes route{};  // For a leaf: the routing id of its connections, which replaces the endpoints.
};
struct Unreach {
  NodeId node;
};
// Whether a ping has reached a node that may have other addresses.
struct PingEnded {
  NodeId node;
  MonoTime sent_at{};
  bool is_answered = false;
};

// Run a handler; report with Peer::on_job_ended. The job stays until then.
struct StartJob {
  job::ConsumerNumber consumer = 0;
  job::RunId run = 0;
  std::shared_ptr<const job::HeldJob> job;
};
struct StopJob {  // tell the handler that it is to end soon
  job::RunId run = 0;
  bool over = false;  // nobody waits for its end any more
  StopReason reason = StopReason::kLost;
  MonoTime kill_at = kNever;  // The action is repeated if this time becomes earlier.
};
struct WithdrawJobs {  // those of its runs that have not begun will not: report with Peer::not_started
  job::ConsumerNumber consumer = 0;
};
struct JobNoted {  // the owner has the run's notes up to these
  job::RunId run = 0;
  std::uint64_t serial = 0;
};
struct WaitRefused {  // the run awaits a job that is behind it in its order: fail that wait
  job::RunId run = 0;
  JobId awaited;
};
struct SystemEvent {  // for this node's own registrations
  std::string topic;
  Bytes params;
};

// For the callback of a durable registration; report with Peer::on_rows_handled.
struct HandleRows {
  std::string name;
  Bytes rows;                // an EventRow in each bin
  std::uint64_t failed = 0;  // attempts at the first
};
struct DurableEnded {  // removed, or its count has run out
  std::string name;
};

// The actions about calls stand in core/router/call_actions.h. They are large and depend on every
// call type, so an Action holds them by pointer.
struct AnswerCall;
struct ClientSubscribe;
struct ClientPublish;
struct ServeCall;
template <typename Large>
using Boxed = std::shared_ptr<Large>;
using CallNumber = std::uint64_t;
struct ClientChange {
  enum class What : std::uint8_t { kPause, kResume, kRepeatLatest, kNextPage };  // See EventPlane.
  std::uint64_t subscription = 0;
  What what = What::kPause;
};
struct ClientUnsubscribe {
  std::uint64_t subscription = 0;
};

struct MembersChanged {};          // Peer::members() has changed
struct ReadyNow {};                // Peer::ready() has become true
struct RevocationsChanged {};      // PeerConfig::revocations may have grown: cut the keys off, and save the set
struct IncarnationNeeded {         // open anew above it: a peer knows a higher one of this node, unless `why` says otherwise
  Incarnation above = 0;
  std::string why =
      "other nodes know a later start of this node, so it restarts with a higher incarnation number";
};

// A node of another protocol version was refused. `cause` is for the errors of the program's waits.
struct NodeRefused {
  std::string cause;
};

using Action = std::variant<Send, SendEndpoint, SendClient, Reach, Unreach, StartJob, StopJob, WithdrawJobs, JobNoted,
                            WaitRefused, SystemEvent, HandleRows, DurableEnded, Boxed<AnswerCall>,
                            Boxed<ClientSubscribe>, ClientUnsubscribe, Boxed<ClientPublish>, Boxed<ServeCall>,
                            MembersChanged, ReadyNow, RevocationsChanged, IncarnationNeeded, NodeRefused, Note,
                            PingEnded, ClientChange>;

struct TurnOutput {
  std::vector<Commit> commits;
  std::vector<Read> reads;
  std::vector<Action> actions;
};

}  // namespace headrace
