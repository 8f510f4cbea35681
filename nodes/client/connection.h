// Connection: runs a client's Session (core/client/session.h) on real sockets and clocks. The
// Session decides what is sent and when. This class has the channel, the thread that owns the
// channel, and the waiting of the callers.
//
// Owned by the Client; any thread, except where marked. Callers and the client's thread enter the
// Session under one mutex. No callback runs under that mutex.
//
// A client without calls and subscriptions does not dial again, because the node may have closed
// the connection to make room.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "core/client/session.h"
#include "headrace/event_queue.h"
#include "headrace/node.h"
#include "nodes/client/callback_thread.h"
#include "nodes/client/channel_slot.h"
#include "nodes/client/deadlines.h"
#include "nodes/client/search_threads.h"
#include "nodes/control/call_target.h"
#include "nodes/threads/signal_mask.h"
#include "transport/client_channel.h"
#include "transport/endpoint.h"
#include "transport/system/forks.h"

namespace headrace::client {

struct Dialing {
  std::vector<transport::Endpoint> nodes;  // At least one, in the order of preference.
  std::string cluster;  // Empty: that of the first node.
  Millis timeout;       // For the node's first answer.
  // open() does not wait for the node. Instead, a call that finds the client offline makes it dial,
  // and fails as soon as the dial does. Otherwise such a call waits for the node until its deadline.
  bool on_demand = false;
  bool is_default = false;  // The endpoint is kOwnEndpoint.
  std::string owner{};      // As ClientOptions::owner.
  // Null without a credential. The client adds what it learns from its nodes.
  std::shared_ptr<trust::Revocations> revocations{};
  std::vector<NodeId> pins{};  // As SearchPlan::pins.
  bool extends_timeout = false;  // As ClientOptions::extend_timeout.
};

class Connection final : public CallTarget, public std::enable_shared_from_this<Connection> {
 public:
  // kUnreachable, kForbidden: a node of another cluster than `cluster`, if that is named, or one
  // side refuses the other's credential.
  static Result<std::shared_ptr<Connection>> open(Dialing dialing, transport::Security security);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // As the node said at open(). Empty for a connection on demand.
  const Greeting& greeting() const { return first_; }
  // The cluster to which the client keeps, or empty. Takes no lock, so it works in a forked child.
  const std::string& cluster() const { return has_reached_cluster_ ? reached_cluster_ : dialing_.cluster; }
  // The endpoint that is in use, or that was used last.
  const transport::Endpoint& node() const { return dialing_.nodes[at_]; }

  void warn(LogCode code, const std::string& text) override;  // Leaves out an immediate repeat.
  // Replaces standard error for warn(). `log` runs on any thread, and returns false if it cannot log.
  void set_log(bool (*log)(LogCode code, const std::string& text)) { log_ = log; }
  // When the backlog of calls last advanced.
  MonoTime sent_at();

  // Waits for a place, up to the deadline. After an error `done` is not called; else it will be,
  // once.
  Result<void> call(Request request);
  // call(), and waits for its end.
  Result<Answer> ask(Request request);
  Result<Answer> ask(call::Any call, Deadline deadline) override;
  Result<void> begin_ask(call::Any call, Deadline deadline, MonoTime room_deadline,
                         Then<Answer> done, const std::stop_token& given_up) override;

  // The callbacks of these functions run on the CallbackThread.
  Result<bool> try_ask(call::Any call, Deadline deadline, Then<Answer> done) override;
  Result<void> add_async(NewJob job, Then<JobHandle> done) override;
  Result<void> wait_async(const JobId& id, std::uint64_t result_bytes, Then<JobInfo> done,
                          MonoTime deadline, std::stop_token given_up) override;
  Result<bool> try_request(const OutgoingEvent& event, bool all, Then<std::vector<Reply>> done,
                           std::stop_token given_up) override;
  Result<bool> try_publish(const OutgoingEvent& event, Then<Published> done);

  Result<JobInfo> wait(const JobId& id, std::uint64_t result_bytes,
                       std::optional<Millis> timeout) override;
  Result<std::vector<Reply>> request(const OutgoingEvent& event, bool all) override;
  Result<Published> publish(const OutgoingEvent& event);

  Result<std::shared_ptr<EventQueue>> subscribe(std::uint64_t number, Wanted wanted,
                                                Deadline deadline);
  void unsubscribe(std::uint64_t number);
  std::uint64_t new_subscription() { return ++last_subscription_; }

  // Waits until the node has answered the calls that add, change or publish something, but not for
  // a node that has gone away. Warns on standard error if the deadline ends a transfer.
  void drain(MonoTime deadline);
  // Ends the calls under way and the thread. Not on the client's own thread. The first call also
  // waits for the callbacks, until `callbacks_deadline`.
  void close(MonoTime callbacks_deadline = kNever);

 private:
  using Queues = std::map<std::uint64_t, std::shared_ptr<EventQueue>>;  // By subscription.

  Connection(Dialing dialing, transport::Security security);

  bool has_fallbacks() const { return dialing_.nodes.size() > 1; }
  bool is_ours() const { return forks_ == transport::forks(); }  // not in a forked child
  bool is_online();
  Error no_room() const;

  // Returns nothing if there was no place until `room_deadline`.
  Result<std::optional<Begun>> begin(Request request, MonoTime room_deadline);
  // begin() with a callback of the program. Returns false if there was no place.
  Result<bool> start(Request request, Then<Answer> done, MonoTime room_deadline,
                     const std::stop_token& given_up);
  // Ends a wait of ask() or start() with kClosed.
  void forget(std::uint64_t number);
  Result<bool> begin_stoppable(Request request, MonoTime room_deadline, const std::stop_token& given_up);

  // The remaining functions run on the client's thread, or in open() before that thread starts.
  Result<void> greet();
  Result<void> greet_any();
  Result<void> connect(const std::function<bool()>& give_up);
  Result<void> check_node(const Greeting& node) const;
  Error nobody_there() const;
  Error silent_node() const;
  Error crowded_node() const;
  Error with_origin(Error error) const;
  bool tries_again();
  void dial_if_in_use();
  void dial_on_demand();
  MonoTime greeting_deadline();
  void end_unsent(const Error& why, std::uint64_t last = UINT64_MAX);

  // Runs `input(now)` under the lock, and then carries out the Session's actions.
  template <typename Input>
  void step(const Input& input) {
    Queues refused;
    {
      const std::lock_guard lock(mutex_);
      input(runtime::mono_now());
      if (actions_.refusal) refused.swap(queues_);
    }
    for (const auto& [number, queue] : refused) queue->close(*actions_.refusal);
    actions_.refusal.reset();
    carry_out();
  }
  void run();
  bool flush();
  void take(const transport::Frame& frame);
  void tick();
  void sample_transfers();
  void choose_node();
  void begin_search(SearchPlan plan);
  void on_broken();
  void on_end();
  void carry_out();
  void keep_revocations(const std::vector<Bytes>& revocations);
  std::shared_ptr<EventQueue> queue_of(std::uint64_t subscription);  // Null after unsubscribe().
  bool count_event(std::uint64_t subscription);  // Returns whether the event is the last one.
  void deliver(Actions::Event& arrived);
  void complete_calls();
  bool go_online(const Greeting& greeting);

  ChannelSlot channel_;
  const Dialing dialing_;
  std::atomic<std::size_t> at_{0};  // The index of node().
  std::atomic<std::uint64_t> last_subscription_{0};
  std::atomic<bool (*)(LogCode, const std::string&)> log_{nullptr};
  std::atomic<std::size_t> last_warning_{0};  // A hash of its text.
  Greeting first_;
  std::string reached_cluster_;  // Set once, before the flag.
  std::atomic<bool> has_reached_cluster_{false};
  // The endpoints that a pairing has saved for the credential, and their file, as open() read them.
  std::string saved_endpoints_, saved_in_;
  const unsigned forks_ = transport::forks();
  const runtime::SignalMask signals_;  // of who connected: for the program's callbacks
  const std::shared_ptr<CallbackThread> callbacks_ = std::make_shared<CallbackThread>();

  // Only the client's thread uses these members.
  Actions actions_;
  MonoTime sample_at_ = kNever;
  transport::Security security_;
  MonoTime dialled_at_{};
  unsigned cut_offs_ = 0;  // How often the node has closed the connection during this dial.
  std::unique_ptr<SearchThreads> search_;
  Channel found_channel_;  // From the end of a search until the move.

  std::mutex mutex_;
  std::condition_variable calls_changed_;  // A call has ended, or the connection has.
  Session session_;
  Queues queues_;  // Close a queue without the lock, because that can run a callback.
  std::map<std::uint64_t, std::uint64_t> events_left_;  // Of the subscriptions with a `count`.
  bool closing_ = false;
  std::thread thread_;
  std::atomic<std::thread::id> thread_id_{};
};

}  // namespace headrace::client
