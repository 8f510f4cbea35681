// CallSender: sends a client's calls, and repeats each unanswered call every second until its
// deadline. Adds are joined (AddBatch), and are sent and repeated in their order
// (core/call/add_order.h). Nothing is sent while the client is offline, and nothing is repeated
// while it is in transit (TransferWatch). A request waits for a greeting if its deadline needs a fresh
// NodeClock, and later events then wait behind that request.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "core/client/add_batch.h"
#include "core/client/call_table.h"
#include "core/client/failover.h"
#include "core/client/frame_writer.h"
#include "core/client/node_clock.h"
#include "core/client/transfer_watch.h"
#include "core/wire/call.h"

namespace headrace::client {

struct Begun {
  std::uint64_t number = 0;  // 0 for an add that joins others. Such an add cannot be cancelled.
  bool needs_tick = true;    // False if an earlier add has already asked for the tick.
};

class CallSender final {
 public:
  // The client's IDs are `first_id` plus 1, plus 2 and so on. The references must outlive the
  // sender.
  CallSender(CallTable& calls, FrameWriter& frames, Failover& failover, const JobId& first_id)
      : calls_(calls), frames_(frames), failover_(failover), last_id_(first_id) {}

  bool has_room(std::size_t bytes) const;
  Result<Begun> begin(MonoTime now, Request&& request, std::size_t bytes);
  // Drops the call without a Completion. Empty if the call has already ended.
  std::optional<OpenCall> cancel(std::uint64_t number);
  // Tells the node that nobody waits for this call any more, if the call only reads.
  void cancel_at_node(std::uint64_t number, const OpenCall& call);

  // `body` is the whole body of `reply`.
  void on_answer(const Now& now, const wire::AnswerMessage& reply, Bytes body, Completions& out);
  // Each greeting of the current node. Its hello was written at `asked_at` or later.
  void on_greeting(MonoTime asked_at, MonoTime now, const Greeting& greeting);
  bool awaits_greeting() const { return !held_events_.empty(); }
  void on_piece(MonoTime now) { piece_at_ = now; }
  // Unless the user has chosen its timeout, a call gets this much more time.
  void set_time_to_connect(Nanos time) { time_to_connect_ = time; }
  TransferWatch& transfers() { return transfers_; }
  // Returns whether an answer is overdue, so that the node may have restarted.
  bool tick(MonoTime now, Completions& out);
  MonoTime next_timer() const;

  // Turns the batch of adds into a call.
  void close_batch(MonoTime now);
  void send_adds(MonoTime now);
  void send_all_again(MonoTime now);  // After the greeting of a new connection.

 private:
  const CurrentNode& node() const { return failover_.node(); }
  void give_ids(call::Any& call);
  Begun join(MonoTime now, Request&& request, std::size_t bytes);
  void send(std::uint64_t number, OpenCall& call);
  void send_or_hold(MonoTime now, std::uint64_t number, OpenCall& call);
  bool repeat(MonoTime now, std::uint64_t number, OpenCall& call);
  bool may_be_queued(const OpenCall& call) const {
    return call.lane == wire::Lane::kData && call.copy > answered_copy_;
  }
  bool is_leaving(MonoTime now, const OpenCall& call) const;
  MonoTime last_progress(const OpenCall& call) const;
  Error timeout_of(const OpenCall& call) const;

  CallTable& calls_;
  FrameWriter& frames_;
  Failover& failover_;
  AddBatch batch_;
  JobId last_id_;
  MonoTime piece_at_{};  // When the last piece of a large answer arrived.
  TransferWatch transfers_;
  NodeClock clock_;
  std::set<std::uint64_t> held_events_;  // The numbers of the calls that wait for a greeting.
  Nanos time_to_connect_{};
  std::uint64_t copies_ = 0;
  std::uint64_t answered_copy_ = 0;  // The data lane has delivered all copies up to this one.
};

}  // namespace headrace::client
