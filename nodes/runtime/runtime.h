// Runtime: a node brought to life. It makes the parts, starts the threads, answers the calls of the
// facade (node.h) and ends it all.
//
// Owned by the Node and by the handles that it gave out; closed by the Node, so that a handle which
// outlives it finds a closed runtime, never a dangling one. Threads, blocking and failures as
// node.h says for each call.
//
// Threads: hr-loop, hr-commit, hr-read and hr-find (with a data directory), hr-work-1 and -2 for event
// callbacks, the answers of add_async and notes to the program, further ones beside those that take long, one more for each
// slot of a consumer and for each handler that waits for another job, and libzmq's own.
// They are closed to signals, but while they run the program's code: then they have the mask of the
// thread that opened the node (SignalMask). Stacks are the system's usual ones, of which only what is used
// counts; the number of malloc's arenas is the program's to choose (the daemon takes two).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "headrace/limits/clients.h"
#include "headrace/node.h"
#include "nodes/control/call_target.h"
#include "nodes/events/event_plane.h"
#include "nodes/handlers/consumer_entry.h"
#include "nodes/handlers/slots.h"
#include "nodes/runtime/board.h"
#include "nodes/runtime/loop.h"
#include "nodes/runtime/notes.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/done_queue.h"
#include "nodes/threads/places.h"
#include "nodes/threads/workers.h"
#include "transport/system/forks.h"
#include "transport/transport.h"
#include "transport/unix/private_nodes.h"

namespace headrace::runtime {

class Runtime final : public CallTarget, public std::enable_shared_from_this<Runtime> {
 public:
  static Result<std::shared_ptr<Runtime>> open(NodeOptions options, InternalOptions internal);
  explicit Runtime(Setup setup);
  ~Runtime() override;
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // As Node::close(). The next one waits for what was left running.
  Result<void> close(Millis drain);
  Result<void> close_async(Millis drain, Then<void> done);
  // Closes it, and waits for all callbacks, however long they take: they may use what ends with it.
  void end();
  // Waits until the published events have arrived, for as long as they advance, and warns if some
  // have not. Nodes that pass the same `since` share one limit.
  void send_events(MonoTime since);
  void stop();
  Result<void> run();
  OwnLoop& own_loop() { return own_loop_; }

  // kClosed in a child that this process, or one before it, forked off since: there the node is the
  // parent's, and its locks may be held for ever. Each call of a program asks this first.
  Result<void> usable() const {
    return forks_ == transport::forks() ? Result<void>() : inherited();
  }

  // As usable(), for the functions of best-effort events, which a leaf lacks.
  Result<void> usable_for_events() const { return setup_.options.leaf ? has_no_events() : usable(); }

  const Setup& setup() const { return setup_; }
  Board& board() { return board_; }
  Log log();  // for the parts, which must not outlive this runtime
  EventPlane& plane() { return *plane_; }
  bool is_sending_to(const NodeId& node);  // Zero is any node. See Links::sending_to(). Waits for the loop.

  void warn(LogCode code, const std::string& text) override { log()(code, text); }
  Result<Answer> ask(call::Any call, Deadline deadline) override;
  Result<bool> try_ask(call::Any call, Deadline deadline, Then<Answer> done) override;
  Result<void> begin_ask(call::Any call, Deadline deadline, MonoTime room_deadline,
                         Then<Answer> done, const std::stop_token& given_up) override;
  Result<void> add_async(NewJob job, Then<JobHandle> done) override;
  Result<JobInfo> wait(const JobId& id, std::uint64_t result_bytes,
                       std::optional<Millis> timeout) override;
  Result<void> wait_async(const JobId& id, std::uint64_t result_bytes, Then<JobInfo> done,
                          MonoTime deadline, std::stop_token given_up) override;
  Result<std::vector<Reply>> request(const OutgoingEvent& event, bool all) override;
  Result<bool> try_request(const OutgoingEvent& event, bool all, Then<std::vector<Reply>> done,
                           std::stop_token given_up) override;
  bool is_node() const override { return true; }

  Result<std::shared_ptr<ConsumerHandle>> consume(job::ConsumerConfig config, Handler handler,
                                                  bool one_thread);
  void on_closed(std::weak_ptr<const std::function<void()>> callback);  // See headrace/task.h.
  void shorten_drain(MonoTime drained_by) { drain_limit_ = std::min(drain_limit_.load(), drained_by); }
  std::vector<std::string> abandoned_jobs();  // See setup.h.
  void stop_consumer(std::uint64_t key, std::size_t patterns);

  Result<void> publish_async(const DurableEvent& event, std::function<void(Result<Stored>)> done);
  Result<std::shared_ptr<RegistrationHandle>> add_durable(const std::string& name, DurableRecord record,
                                                          EventPlane::Callback callback,
                                                          const std::shared_ptr<EventQueue>& buffer = {});
  bool remove_durable(DurableCallbacks::Entry& entry);

  // Whether the calling thread runs a callback of this node.
  bool in_callback() const { return callbacks_.on_worker() || jobs_.on_worker(); }

 private:
  static Result<void> inherited();  // what a forked child is told
  static Result<void> has_no_events();
  Result<void> bring_up();
  Result<Incarnation> make_identity_and_name(Storage* storage);
  transport::PrivateNode as_private_node() const;
  Result<void> recall_last_start(Store& store, WriteBatch& name_row);
  void record_place();
  void describe_opened_store();
  void adopt_admitted_users();
  Result<void> open_sockets();
  void make_plane(Incarnation incarnation);
  Result<void> start_threads(std::unique_ptr<Storage> storage, Incarnation incarnation);
  void schedule(RegistrationId id);
  // A program's callback, whatever it holds: ends on a worker, where it may call the node.
  void part_with(std::shared_ptr<const void> held);
  void stop_consumers();
  std::thread take_closer(MonoTime drained_by);
  Result<void> close_here(MonoTime drained_by);
  void wind_down(MonoTime drained_by);
  void send_the_rest(MonoTime drained_by, MonoTime flushed_by);
  void warn_of_abandoned_events(std::size_t nodes, const std::string& why);
  void shut_down(MonoTime drained_by);
  bool end_callbacks(MonoTime until);
  std::vector<std::string> running();
  std::vector<std::shared_ptr<Slots>> all_slots();
  // `awaiting`: the run whose handler makes this WaitJob call.
  Result<Answer> ask_until(call::Any call, Deadline deadline,
                           const std::shared_ptr<RunningJobState>& awaiting = {});
  Result<void> take_async_place(std::size_t bytes);
  Result<void> ask_async(call::Any call, std::function<void(Result<Answer>)> done);
  // Returns the number of the request. `done` runs on any thread.
  Result<std::uint64_t> begin_request(const OutgoingEvent& event, bool all, OpenRequests::Done done);
  void hear_plain(const std::string& name, const Event& event);
  Result<void> step_aside(HandlerWait& absence, const JobId& id, bool first);
  struct OpenResult;
  bool wait_round(std::shared_ptr<const OpenResult> open, MonoTime begin, bool is_last = false);

  Setup setup_;
  const unsigned forks_ = transport::forks();
  Board board_;
  Places places_;
  Places for_plain_{limits::kClientCalls, limits::kClientCallBytes};  // events on their way into an inbox
  DurableCallbacks durables_;
  OwnLoop own_loop_;
  Workers callbacks_;
  Workers::Reservation callback_threads_;
  Workers jobs_;
  Notes notes_;
  DoneQueue done_;
  std::optional<transport::Transport> transport_;
  std::optional<transport::PrivateNodeName> private_name_;
  std::unique_ptr<EventPlane> plane_;
  std::unique_ptr<Loop> loop_;  // uses all of the above

  std::atomic<std::uint64_t> last_consumer_{0};
  std::atomic<std::size_t> consumers_{0};  // added and not stopped
  std::mutex slots_mutex_;
  std::vector<std::weak_ptr<Slots>> slots_;  // of all consumers; guarded by slots_mutex_
  std::vector<std::weak_ptr<const std::function<void()>>> on_closed_;  // guarded by slots_mutex_
  std::vector<std::string> abandoned_jobs_;  // guarded by slots_mutex_
  const std::shared_ptr<std::atomic<std::size_t>> open_results_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  bool has_started_ = false;  // Set before open() returns.
  std::mutex closer_mutex_;
  bool is_closing_ = false;  // guarded by closer_mutex_
  std::thread closer_;       // The thread of close_async(). Guarded by closer_mutex_.
  std::atomic<MonoTime> drain_limit_{kNever};  // Set while another thread closes the node.
  std::mutex close_mutex_;
  std::mutex shut_down_mutex_;
  bool closed_ = false;  // guarded by shut_down_mutex_
  int stop_fd_ = -1;
};

// What a Consumer holds. `kept` and `stopped` by its one owner.
struct ConsumerHandle {
  std::weak_ptr<Runtime> runtime;
  std::uint64_t key = 0;
  std::size_t patterns = 1;
  std::shared_ptr<Slots> slots{};
  bool kept = false;
  bool stopped = false;

  void stop();
  void interrupt();
  void end();  // waits for its handlers, too
};

struct RegistrationHandle {
  std::weak_ptr<Runtime> runtime;
  RegistrationId id = 0;
  bool kept = false;
  std::weak_ptr<DurableCallbacks::Entry> durable{};
};

}  // namespace headrace::runtime
