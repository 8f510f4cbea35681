// CallTarget: the destination of a program's calls. This is the program's own node, or a client's
// connection to another node. The public operations are written once, on top of this interface.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/log.h"
#include "core/call/calls.h"
#include "nodes/threads/clock.h"

namespace headrace {

class JobHandle;
struct PublishOptions;
struct Reply;

// Receives the outcome of a call once, on a thread that runs the program's callbacks.
template <typename T>
using Then = std::function<void(Result<T>)>;

// The arguments of a publish or a request. They need to live only until that function returns.
struct OutgoingEvent {
  std::string_view topic;
  const ParamSet& params;
  BytesView payload;
  Millis timeout;
  const PublishOptions& options;
};

class CallTarget {
 public:
  CallTarget();
  virtual ~CallTarget() = default;
  // Blocks until the call is answered or fails. Any thread.
  virtual Result<Answer> ask(call::Any call, Deadline deadline) = 0;
  // Like ask(), but never blocks. Returns false if too many calls are in progress. `done` is called
  // only if the function returns true.
  virtual Result<bool> try_ask(call::Any call, Deadline deadline, Then<Answer> done) = 0;
  // Like ask(), but waits only while too many calls are in progress, up to `room_deadline`. Unless the
  // function fails, `done` is called once. `done` must be short, because it runs on the target's own
  // thread. So the answer does not wait for the program's callbacks, which may all be busy.
  // After a stop, `done` gets kClosed. Pass `given_up` only with a call that only reads.
  virtual Result<void> begin_ask(call::Any call, Deadline deadline, MonoTime room_deadline,
                                 Then<Answer> done, const std::stop_token& given_up = {}) = 0;

  // These three implement Jobs::add_async(), JobHandle::wait() and JobHandle::try_wait().
  // A wait may fail with Reason::kResultTooLarge if the result exceeds `result_bytes`.
  virtual Result<void> add_async(NewJob job, Then<JobHandle> done) = 0;
  virtual Result<JobInfo> wait(const JobId& id, std::uint64_t result_bytes,
                               std::optional<Millis> timeout) = 0;
  // At `deadline`, `done` gets the unfinished job or the last error. After a stop, it gets kClosed.
  virtual Result<void> wait_async(const JobId& id, std::uint64_t result_bytes, Then<JobInfo> done,
                                  MonoTime deadline, std::stop_token given_up) = 0;

  // Returns exactly one reply, unless `all` is set.
  virtual Result<std::vector<Reply>> request(const OutgoingEvent& event, bool all) = 0;
  // Like request(), but returns as try_ask() does. After a stop, `done` gets kClosed.
  virtual Result<bool> try_request(const OutgoingEvent& event, bool all,
                                   Then<std::vector<Reply>> done, std::stop_token given_up) = 0;

  // Whether the target is a node in this program.
  virtual bool is_node() const { return false; }
  // Passes a warning about a call to the node's log. A client has no log, and uses standard error.
  virtual void warn(LogCode /*code*/, const std::string& /*text*/) {}
  // The deadline of a call that begins now, for the timeout of a public function.
  Deadline deadline_for(Millis timeout) const {
    return counts_from_progress_ ? runtime::transfer_deadline(timeout)
                                 : runtime::fixed_deadline(timeout);
  }
  // For a command whose user has chosen no timeout. Call it before the first call. It does not
  // affect the timeouts of wait() and request().
  void count_timeouts_from_progress() { counts_from_progress_ = true; }
  // Returns the event's own ID, or a new ID. New IDs count up, so that a node can store them
  // compactly.
  EventId id_of(const DurableEvent& event) {
    return event.id ? *event.id
                    : EventId::from_halves(first_event_.high(), first_event_.low() + events_++);
  }
  // Counts the warnings of waits in the present minute. See warn_of_failure().
  struct {
    std::atomic<MonoTime> ends_at{};
    std::atomic<unsigned> count{0};
  } failure_warnings;

 private:
  bool counts_from_progress_ = false;
  EventId first_event_;
  std::atomic<std::uint64_t> events_{0};
};

template <typename Call>
Result<typename Call::Answer> ask(CallTarget& target, Call call, Deadline deadline) {
  auto answer = target.ask(call::Any(std::move(call)), deadline);
  if (!answer) return fail(answer.error());
  return std::get<typename Call::Answer>(std::move(*answer));
}
template <typename Call>
Result<typename Call::Answer> ask(CallTarget& target, Call call, Millis timeout) {
  return ask(target, std::move(call), target.deadline_for(timeout));
}

namespace control {

// Makes blocking calls at one target, with the same timeout for each call.
struct Line {
  std::weak_ptr<CallTarget> target;
  Millis timeout;

  template <typename Call>
  Result<typename Call::Answer> operator()(Call call) const {
    const auto alive = target.lock();
    if (!alive) return fail(Code::kClosed, "the node is closed");
    return ask(*alive, std::move(call), timeout);
  }
};

}  // namespace control
}  // namespace headrace
