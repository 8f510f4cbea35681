// WaitingCalls: the calls that a store has accepted but cannot serve yet, because it has only just
// started. The StoreEngine releases them at the end of a turn, in the order in which they came.
//
// A call's deadline still applies meanwhile. If the caller has been answered, the call is dropped.
//
// Owned by the StoreEngine. One thread.
#pragma once

#include <array>
#include <utility>
#include <vector>

#include "core/call/calls.h"
#include "core/router/pending_calls.h"

namespace headrace {

enum class Awaits : std::uint8_t {
  kGeneration,  // An add waits until the store knows that no restored copy has replaced it.
  kRecords,     // A change of shared records waits until its version cannot lose to an older one.
  kRoutes,      // An event that requires destinations waits until all of them are known.
  kSchedules,   // A change of a schedule waits until the existing schedules are known.
};

class WaitingCalls final {
 public:
  // `pending_calls` must outlive this object.
  explicit WaitingCalls(PendingCalls& pending_calls) : pending_calls_(pending_calls) {}

  void add(Awaits what, Ticket ticket, call::Any call) {
    calls_[index(what)].emplace_back(ticket, std::move(call));
  }
  bool any(Awaits what) const { return !calls_[index(what)].empty(); }
  // Whether the oldest of these calls is still unanswered. There must be one.
  bool oldest_is_open(Awaits what) const {
    return pending_calls_.find(calls_[index(what)].front().first) != nullptr;
  }
  // Calls serve(ticket, call) for each of these calls. `serve` may add a call again.
  template <typename Serve>
  void release(Awaits what, const Serve& serve) {
    for (auto& [ticket, call] : std::exchange(calls_[index(what)], {})) {
      if (pending_calls_.find(ticket) != nullptr) serve(ticket, call);
    }
  }

 private:
  static constexpr std::size_t index(Awaits what) { return static_cast<std::size_t>(what); }

  PendingCalls& pending_calls_;
  std::array<std::vector<std::pair<Ticket, call::Any>>, 4> calls_;
};

}  // namespace headrace
