// Dispatcher: holds the owner's end of the credit windows, one for each consumer and queue, and
// chooses the consumer that gets the next job.
//
// Windows with the same topics share a ready set (queues.h). Among windows with credit, the one
// with the largest free fraction is served first, so that a new, small window is not starved by a
// grown one. Ties go to the window that was served longest ago. A turn visits only the ready sets
// and windows that have changed, so call changed() after modifying a window. One thread.
//
// A node with a place under `--limit` is the only one that can run those jobs. Its windows in other
// queues are therefore *reserved*, and get a job only if no other window has a free slot.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "core/flow/window_sender.h"
#include "core/job/consumer/kept_slots.h"
#include "core/job/dispatch/reachability.h"
#include "core/job/dispatch/slowdown.h"
#include "core/job/dispatch/worker_health.h"
#include "core/job/queues/queues.h"
#include "core/turn/turn.h"

namespace headrace::job {

struct WindowKey {
  NodeId node;
  ConsumerNumber consumer = 0;
  QueueNumber queue = 0;
  auto operator<=>(const WindowKey&) const = default;
};

struct Window;

// The number of jobs of one queue that one node holds, and the limit for that number.
struct Share {
  std::uint64_t held = 0, most = kNoLimit;
  std::vector<Window*> windows;
};

// The windows of one consumer, which share its slots.
struct ConsumerWindows {
  std::vector<Window*> windows;
  std::optional<KeptSlots> kept;
  std::uint64_t lone_job = 0;  // The last job that was sent to run alone, or 0.

  std::uint64_t held() const;
};

// The flow control state for one consumer and queue. A job may be sent only against credit.
struct Window {
  WindowKey key;
  wire::WindowId id;
  Incarnation life = 0;  // Of the consumer's node.
  WindowSender sender;
  Queue* queue = nullptr;
  unsigned slots = 1;
  bool can_kill = false, is_remote = false;  // See ConsumerAdvert.
  std::string label{}, host{};               // Both are empty unless the consumer has a label.
  bool is_reserved = false;
  Share* share = nullptr;
  ConsumerWindows* consumer = nullptr;
  // Null once the consumer has left the advert. It finishes its jobs, and gets no more.
  ReadySet* ready_set = nullptr;
  MonoTime heard{};
  MonoTime refused = MonoTime::min();  // When a connection to the node was last refused.
  Millis lease{};                      // The longest lease of the jobs that it holds.
  bool silent = false;  // Silent since its lease expired. It is queried, but gets no jobs.
  Reachability reach{};

  // A dispatched job waits for its commit. If its credit is gone by then, it waits for new credit.
  std::uint64_t leaving = 0;            // The number of jobs in either wait.
  MonoTime left{};                      // When a job was last sent, or the wait for a commit began.
  std::list<std::uint64_t> recorded{};  // The jobs that wait for new credit.
  std::size_t bytes = 0;  // Of the leaving jobs, and of large jobs that have not arrived.
  std::list<std::pair<wire::ItemId, std::size_t>> large{};

  std::uint64_t newest = 0;  // The highest token number that was sent.
  Timing runs{};
  Nanos mean_run{};  // A moving average of the run time.
  MonoTime last_outcome = MonoTime::min();
  // `sent` of the latest report of a fenced run, or 0, and when that report arrived.
  std::uint64_t report_sent = 0;
  MonoTime report_heard{};
  WorkerHealth health{};
  Slowdown slowdown{};
  // The consumer may have been repaired, so jobs that it refused under a lower token may return.
  std::uint64_t repaired_at = 0;
  MonoTime no_recalls_until{};  // No recalls for this consumer, which cannot run some jobs.

  // Only the Dispatcher uses the following members.
  struct Order {
    double taken = 0;  // The fraction of the window that is in use.
    std::uint64_t served = 0;
    auto operator<=>(const Order&) const = default;
  } order{};
  bool free = false, changed = false, passed_over = false;
  bool borrows = false;      // Ask for credit in this turn, even without room, for an awaited job.
  bool sought = false;       // Ask for credit, for a job that other consumers cannot run.
  bool full = false;         // Has reached the queue's hwm, and not yet fallen to its lwm.
  MonoTime crowded_until{};  // It has returned jobs, so other windows are served first.
  MonoTime recall_at{};      // The earliest time for the next recall.
  std::size_t partner = 0;   // Rotates through the idle windows, for the next recall.
  std::uint64_t outdated = 0;  // The value of `newest` when all jobs were recalled.
  int told_priority = -1;      // The priority of the next waiting job, as last reported.
  MonoTime tell_again_at{};
  unsigned repeats = 0;  // The periods for which recall_all() is repeated, in case of loss.

  bool present() const { return ready_set != nullptr && !silent && !sender.away(); }
  bool open() const { return present() && !reach.data_blocked(); }
  // Whether the consumer will receive jobs when it has room.
  bool in_service() const {
    return open() && share->most > 0 && !health.paused() &&
           reach.status() != Reachability::Status::kUnreachable;
  }
  // Whether its recent jobs were so short that a round trip for each would slow them down.
  bool is_quick() const { return runs.count >= 16 && mean_run < Millis{1}; }
  std::uint64_t held() const { return sender.flights() + leaving; }
  std::uint64_t room_in_queue() const;  // How many more jobs the queue's options allow.
  std::uint64_t room() const;           // Also respects the slots that waiting handlers keep.
  std::uint64_t credit() const;
  bool needs_period() const {
    return sender.period_needed() || !recorded.empty() || repeats > 0 ||
           (reach.data_blocked() && present());
  }
};

class Dispatcher final {
 public:
  explicit Dispatcher(Queues& queues) : queues_(queues) {}

  void open(Window window, const TopicSet& topics);
  void retire(Window& window);
  void erase(Window& window);
  Window* find(const WindowKey& key);
  std::vector<Window*> of(const NodeId& node);
  std::map<WindowKey, Window>& all() { return windows_; }
  const std::map<WindowKey, Window>& all() const { return windows_; }
  void changed(Window& window);
  // Call when the consumer may be back. If jobs wait, the consumer is asked for its window state.
  void ask(Window& window);
  void seek(Window& window, bool sought);
  // Brings the credit of the changed windows up to date, and returns their queues.
  std::set<QueueNumber> list_changed();

  // A Share exists while it has windows or holds jobs.
  Share& share(const NodeId& node, const Queue& queue) { return shares_[{node, queue.number}]; }
  const auto& shares() const { return shares_; }
  void limit(Turn& turn, const NodeId& node, const Queue& queue, std::uint64_t most);
  void hold(Share& share);  // Counts one more job that did not come through serve().
  void release(Share& share);
  void forget_shares();
  void keep_slots(KeptSlotsByConsumer kept);

  // Repeatedly calls give(ready set, lane, window) for the best lane for which a window has credit.
  // `give` returns the window that got the job, or null to skip the ready set until resume().
  void serve(const std::function<Window*(ReadySet&, Lane&, Window&)>& give);
  void served(Window& window);  // Call it after each job that did not come through serve().
  Window* idle_at(const NodeId& node, const Lane& lane);  // Finds a window with a free slot.
  // The best state among the consumers of a lane set. The search stops when it reaches `enough`.
  enum class Are : std::uint8_t { kNone, kBarred, kAtLimit, kThere };
  Are takers(const LaneSet& lane_set, Are enough = Are::kThere) const;
  std::vector<const Window*> windows_for(const LaneSet& lane_set) const;  // Open or not.
  // The number of jobs that the window could get now, if its consumer gave credit.
  std::uint64_t offered(const Window& window) const;
  // The jobs for which the window asks its consumer for credit.
  std::uint64_t wanted(const Window& window) const;
  void resume();
  // Whether a consumer would take a job of `lane` at once. Asks the idle consumers for credit.
  bool has_credit_to_spare(const Lane& lane);
  // Call once a turn. Sends the windows' messages, and erases the retired windows that are done.
  void end_turn(Turn& turn);
  // Returns true once a period, as long as any window needs the periodic timer.
  bool tick(Turn& turn);
  MonoTime next_timer(MonoTime now) const {
    return due_.empty() && !queues_.has_grown()
               ? std::min(next_period_, balance_due_ ? balance_at_ : kNever)
               : now;
  }

  // dispatcher_recall.cc
  static void recall_all(Turn& turn, Window& from);
  static void handed_back(Window& window, MonoTime now);

  void invariants() const;  // See core/base/invariant.h.

 private:
  // The windows that take the jobs of one ready set.
  struct Takers {
    std::map<WindowKey, Window*> windows;
    int priority = -1;  // The last known priority of the ready set's next job, or -1.
    std::map<Window::Order, Window*> free;
    std::set<WindowKey> idle;  // Windows without credit that are not asking for any.
    unsigned deferrals = 0;    // The periods for which its jobs have waited in `deferred_`.
  };

  Window* best(const Lane& lane);
  Window* instead_of(Window& reserved, const ReadySet& ready_set, const Lane& lane);
  void set_kept(const ConsumerKey& key, std::optional<KeptSlots> kept);
  void list(Window& window);
  void unlist(Window& window);
  void ask_idle(Takers& takers);
  void speak(Turn& turn, Window& window);
  static void recall_again(Turn& turn, Window& from);
  void notice_urgent(const ReadySet& ready_set);
  void tell_urgent(Turn& turn, Window& window);
  void balance(Turn& turn);
  void recall_for(Turn& turn, Window& idle, Window& from);

  Queues& queues_;
  std::map<WindowKey, Window> windows_;
  std::unordered_map<ReadySetNumber, Takers> takers_;
  std::vector<WindowKey> changed_;
  std::set<ReadySetNumber> due_, stalled_;
  std::set<ReadySetNumber>
      deferred_;  // These wait for the credit of a window that is not reserved.
  std::uint64_t servings_ = 0;
  MonoTime next_period_ = kNever;
  std::map<std::pair<NodeId, QueueNumber>, Share> shares_;
  std::map<ConsumerKey, ConsumerWindows> consumers_;
  KeptSlotsByConsumer kept_;  // Also of consumers that have no window yet.
  bool surplus_ = false;      // Some consumer may hold more jobs than it has slots.
  bool balance_due_ = false;
  MonoTime balance_at_{};  // The earliest time for the next balance().
};

// Sends the message [kind, window ID, body] to the window's consumer.
template <typename Body>
void send_of_window(Turn& turn, const Window& window, wire::Lane lane, wire::Kind kind,
                    const Body& body) {
  Bytes message;
  wire::Writer out(message);
  out.array(3).u64(wire::number(kind));
  encode(out, window.id);
  encode(out, body);
  turn.send(window.key.node, lane, std::move(message));
}

}  // namespace headrace::job
