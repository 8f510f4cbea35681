// Dispatcher: the owner's end of the windows, one for each consumer and queue, and who gets the next job.
//
// Windows of one pattern share a ready set (queues.h). Those with credit are kept in the order in which they are
// served: the largest free part of its window first, so that a newcomer, whose window is still small, is not
// passed over for one that has grown; among equals who was served longest ago. A turn sees only to the ready sets
// and windows that have changed in it: whoever changes a window says changed(). One thread.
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

// What one node holds of one queue.
struct Share {
  std::uint64_t held = 0, most = kNoLimit;
  std::vector<Window*> windows;
};

// The windows of one consumer, which share its slots.
struct ConsumerWindows {
  std::vector<Window*> windows;
  std::optional<KeptSlots> kept;

  std::uint64_t held() const;
};

struct Window {
  WindowKey key;
  wire::WindowId id;
  Incarnation life = 0;  // of the consumer
  WindowSender sender;
  Queue* queue = nullptr;
  unsigned slots = 1;
  bool takes_orders = false;  // not so one of release 0.1
  bool takes_level =
      false;  // Its items state the owner's protocol level, and it takes Order::stalled.
  Share* share = nullptr;
  ConsumerWindows* consumer = nullptr;
  ReadySet* ready_set =
      nullptr;  // null: gone from the advert; it ends what it has, and gets nothing more
  MonoTime heard{};
  MonoTime refused = MonoTime::min();  // a connection to its node was
  Millis lease{};                      // the longest of what it holds
  bool silent = false;  // its lease lapsed and it has said nothing since: asked, given nothing
  Reachability reach{};

  // A job is dispatched, then waits for its commit, and, if its credit went meanwhile, for another.
  std::uint64_t leaving = 0;            // in either wait
  MonoTime left{};                      // the last one, or the first was dispatched
  std::list<std::uint64_t> recorded{};  // jobs in the second
  std::size_t bytes = 0;  // of those that leave, and of large ones that have not arrived
  std::list<std::pair<wire::ItemId, std::size_t>> large{};

  std::uint64_t newest = 0;  // number in a token that was sent
  Timing runs{};
  Nanos mean_run{};  // of the last ones
  MonoTime last_outcome = MonoTime::min();
  // The `sent` of the latest report, and when that report arrived. 0: the consumer takes no grants.
  std::uint64_t report_sent = 0;
  MonoTime report_heard{};
  WorkerHealth health{};
  Slowdown slowdown{};
  // The consumer may have been repaired, so it gets the jobs again that it refused under a lower token.
  std::uint64_t repaired_at = 0;
  MonoTime no_recalls_until{};  // for this consumer, which cannot run some of the jobs

  // The Dispatcher's own.
  struct Order {
    double taken = 0;  // the part that is not free
    std::uint64_t served = 0;
    auto operator<=>(const Order&) const = default;
  } order{};
  bool free = false, changed = false, passed_over = false;
  bool borrows = false;  // is asked for credit in this turn, whatever its room: for an awaited job
  bool sought = false;   // is asked for credit, for a job that other consumers cannot run
  bool full = false;     // by the queue's marks
  MonoTime crowded_until{};    // it has handed jobs back, so others are served first
  MonoTime recall_at{};        // not before
  std::size_t partner = 0;     // of the idle ones, for the next recall
  std::uint64_t outdated = 0;  // `newest`, when all was recalled
  int told_priority = -1;      // of the next waiting job, as the consumer was last told
  MonoTime tell_again_at{};
  unsigned repeats = 0;  // periods for which that is said again: it may be lost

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
  std::uint64_t room_in_queue() const;  // by the options of its queue
  std::uint64_t room() const;           // also by the slots that waiting handlers keep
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
  // Its consumer may be there again: if jobs wait, it is asked how it stands.
  void ask(Window& window);
  void seek(Window& window, bool sought);
  // Brings the credit of the changed windows up to date, and returns their queues.
  std::set<QueueNumber> list_changed();

  // Lasts while it has windows or holds jobs.
  Share& share(const NodeId& node, const Queue& queue) { return shares_[{node, queue.number}]; }
  const auto& shares() const { return shares_; }
  void limit(Turn& turn, const NodeId& node, const Queue& queue, std::uint64_t most);
  void hold(Share& share);  // one more job, which did not come through serve()
  void release(Share& share);
  void forget_shares();
  void keep_slots(KeptSlotsByConsumer kept);

  // Calls give(ready set, lane, window) for the best lane that somebody has credit for, again and again. That says
  // which window got the job; if none, the ready set is left alone until resume().
  void serve(const std::function<Window*(ReadySet&, Lane&, Window&)>& give);
  void served(Window& window);  // Call it after each job that did not come through serve().
  Window* idle_at(const NodeId& node, const Lane& lane);  // with a free slot for it
  // The best that can be said of one of those who consume a lane set, or as much as is `enough`.
  enum class Are : std::uint8_t { kNone, kBarred, kAtLimit, kThere };
  Are takers(const LaneSet& lane_set, Are enough = Are::kThere) const;
  std::vector<const Window*> windows_for(const LaneSet& lane_set) const;  // open or not
  std::uint64_t offered(
      const Window& window) const;  // jobs that it could get now, if it gave credit
  // The jobs for which the window asks its consumer for credit.
  std::uint64_t wanted(const Window& window) const;
  void resume();
  // Whether somebody would take a job of `lane` at once. Those who have given no credit are asked for some.
  bool has_credit_to_spare(const Lane& lane);
  // Once a turn: says what the windows have to say, and drops retired ones that are over.
  void end_turn(Turn& turn);
  // True once a period, as long as a window needs that.
  bool tick(Turn& turn);
  MonoTime next_timer(MonoTime now) const {
    return due_.empty() && !queues_.has_grown()
               ? std::min(next_period_, balance_due_ ? balance_at_ : kNever)
               : now;
  }

  // dispatcher_recall.cc
  static void recall_all(Turn& turn, Window& from);
  static void handed_back(Window& window, MonoTime now);

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Takers {
    std::map<WindowKey, Window*> windows;
    int priority = -1;  // of the ready set's next job, as last seen; -1: none
    std::map<Window::Order, Window*> free;
    std::set<WindowKey> idle;  // without credit, and not asking for any
  };

  Window* best(const Lane& lane);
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
  std::uint64_t servings_ = 0;
  MonoTime next_period_ = kNever;
  std::map<std::pair<NodeId, QueueNumber>, Share> shares_;
  std::map<ConsumerKey, ConsumerWindows> consumers_;
  KeptSlotsByConsumer kept_;  // Also of consumers that have no window yet.
  bool surplus_ = false;      // somebody may hold more than it has slots
  bool balance_due_ = false;
  MonoTime balance_at_{};  // not before
};

// A message of a window: its kind, which window, and `body`.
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
