// Tail: a subscription whose newest events wait in memory for the pages that poll for them.
//
// A tail claims no events, and its node drops events instead of making publishers wait. If events
// arrive faster than a person could read them, the tail unsubscribes for a while, so that the
// publishers need not send them. Each tail has a thread, which ends when nobody has read the tail
// in time. Any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "headrace/client.h"
#include "nodes/daemon/event_json.h"
#include "transport/system/mutex.h"

namespace headrace::console {

class Tail final {
 public:
  // Blocks until the node has the subscription. The tail ends after `keep`, unless extend() is
  // called. Fails as Client::subscribe() does with `timeout`.
  static Result<std::shared_ptr<Tail>> open(std::shared_ptr<Client> client, std::string topic,
                                            std::string where, Millis keep, Millis timeout);
  Tail(std::shared_ptr<Client> client, std::string topic, std::string where, Millis timeout);

  // Makes the tail last for at least `keep` from now. Returns false if the tail has ended.
  bool extend(Millis keep);
  // Makes the tail end soon, unless extend() is called. Does not block.
  void expire();
  bool has_ended() const;
  // Returns "entries" and "cursor", as docs/reference/console-api.md describes them. `after` is the
  // cursor of an earlier answer, also of another tail, or 0.
  daemon::Json read(std::uint64_t after) const;

 private:
  using Clock = std::chrono::steady_clock;

  Result<ClientSubscription> subscribe() const;
  void run(const std::stop_token& stop, ClientSubscription first);
  bool should_end(const std::stop_token& stop);
  // Returns when too many events arrive, or when the tail ends.
  void listen(const std::stop_token& stop, ClientSubscription events);
  void append(daemon::Json entry);

  const std::shared_ptr<Client> client_;
  const std::string topic_, where_;
  const Millis timeout_;
  // Entries are numbered from the tail's start in microseconds, so two tails share no cursor.
  const std::uint64_t first_cursor_;

  mutable transport::Mutex mutex_;
  std::deque<daemon::Json> entries_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t cursor_ HEADRACE_GUARDED_BY(mutex_);  // The number of the newest entry.
  // The number of the newest gap that has been removed from `entries_`.
  std::uint64_t removed_gap_ HEADRACE_GUARDED_BY(mutex_) = 0;
  Clock::time_point ends_at_ HEADRACE_GUARDED_BY(mutex_);
  bool ended_ HEADRACE_GUARDED_BY(mutex_) = false;
  std::jthread thread_;
};

}  // namespace headrace::console
