// ActionRunner: gives the events of one registration to its action, one after the other, on a
// thread of its own. So a slow action holds up neither the node nor another action.
//
// Owned by the Daemon and by the registration's callback. offer() and tell(): any thread; the
// others: the Daemon's. At most limits::kActionQueueBytes wait, of which one event may be more: what
// comes then is dropped and counted.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/wire/registration_calls.h"
#include "nodes/daemon/actions/action.h"

namespace headrace::daemon {

// The totals over all registrations of a daemon, including those that have ended. Any thread.
struct ActionTotals {
  std::atomic<std::uint64_t> offered{0}, acted{0}, failed{0}, dropped{0};

  void metrics(MetricList& out) const;
};

// What a registration does with its events.
struct ActionWork {
  std::unique_ptr<Action> action;
  // Told when the action begins to fail, when it is well again, and what it leaves undone when it is
  // stopped.
  Log note;
  std::uint64_t count = 0;  // ends after so many events that went well; 0: does not
  std::shared_ptr<ActionTotals> totals = std::make_shared<ActionTotals>();
};

class ActionRunner final {
 public:
  // `counted` is called when there is one less to count, on the action's thread. kFull: no thread.
  static Result<std::shared_ptr<ActionRunner>> start(const std::string& thread, ActionWork work,
                                                     std::function<void()> counted = {});
  ~ActionRunner() { stop(); }
  ActionRunner(const ActionRunner&) = delete;
  ActionRunner& operator=(const ActionRunner&) = delete;

  void offer(const Event& event);  // never waits for the action
  // Takes an event of a durable registration, and reports the outcome to its `handling`. An error
  // that may pass leaves the event in the inbox, and any other error makes it a dead letter.
  void offer_durable(ActionEvent event);
  void tell(wire::KeptRegistration& row) const;
  std::uint64_t left() const;  // of its count
  // From the next event on, which may have waited for long. The present action first ends what it is
  // at, or leaves that event to the new one, too. Not after stop().
  void replace(ActionWork work);
  bool stopped() const { return stop_.stop_requested(); }

  // Until all that was offered is done, but for no longer than `patience` after `since`, nor than
  // `hurry` is requested. An action
  // that was at one event for so long already is not waited for: it hangs.
  void drain(std::chrono::steady_clock::time_point since, Millis patience,
             const std::stop_token& hurry = {});
  // Tells the action to stop, and starts no further one. stop() also waits for its end.
  void request_stop();
  void stop();
  // After request_stop(): whether it is at no event by then.
  bool ends_by(std::chrono::steady_clock::time_point time);

 private:
  struct Waiting {  // an event, its parameters encoded: their size is known then
    ActionEvent event;
    Bytes params;
    std::size_t bytes() const;
  };

  struct Work : ActionWork {
    std::stop_source replaced;
  };

  ActionRunner(ActionWork work, std::function<void()> counted)
      : counted_(std::move(counted)), work_(new Work{std::move(work), {}}), left_(work_->count) {}
  void run();
  void report(std::shared_ptr<runtime::Handling> handling, const Result<void>& result);
  Result<void> act(const Work& work, Waiting& next);
  void ended(const Result<void>& result);
  void fails(const std::string& why);
  void count_down();
  void note(LogCode code, const std::string& text) const;

  const std::function<void()> counted_;
  std::stop_source stop_;
  std::thread thread_;

  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::shared_ptr<const Work> work_;  // all guarded by mutex_
  std::uint64_t left_;
  bool over_ = false;  // its count
  std::deque<Waiting> waiting_;
  std::size_t bytes_ = 0;
  bool busy_ = false;
  std::chrono::steady_clock::time_point began_;  // with the event that it is at, if busy_
  bool failing_ = false;
  std::uint64_t offered_ = 0, acted_ = 0, failed_ = 0, dropped_ = 0;
  std::string error_;
  std::string cut_;  // what became of the event that it was at when it was told to stop
};

}  // namespace headrace::daemon
