// CallTable: the unanswered calls of a client, by call number, with their timers and the order of
// the adds among them. The table sends nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <queue>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/call/add_order.h"
#include "core/client/open_call.h"

namespace headrace::client {

class CallTable final {
 public:
  using Calls = std::unordered_map<std::uint64_t, OpenCall>;

  std::uint64_t new_number() { return ++last_number_; }
  std::uint64_t last_number() const { return last_number_; }

  OpenCall& open(MonoTime now, std::uint64_t number, OpenCall call);
  OpenCall* find(std::uint64_t number);
  // The call must be open.
  OpenCall take(std::uint64_t number);
  // Ends each call for which `error_of(number, call)` returns an error.
  void fail_if(const std::function<std::optional<Error>(std::uint64_t, const OpenCall&)>& error_of,
               Completions& out);

  // A call is never due later than its deadline.
  void set_due(std::uint64_t number, OpenCall& call, MonoTime due);
  MonoTime next_due() const { return due_.empty() ? kNever : due_.top().first; }
  // Returns the number of a call that is due, or 0. Then end that call, or call set_due().
  std::uint64_t pop_due(MonoTime now);

  Calls::iterator begin() { return calls_.begin(); }
  Calls::iterator end() { return calls_.end(); }
  bool any_of(const std::function<bool(const OpenCall&)>& holds) const;
  bool has_unsent() const;
  bool empty() const { return calls_.empty(); }
  // Each job of a joined add counts as a call.
  std::size_t count() const { return calls_.size() + joined_jobs_; }
  // The jobs of the joined adds, without the first job of each.
  std::size_t joined_jobs() const { return joined_jobs_; }
  std::size_t bytes() const { return bytes_; }
  // The number of calls that wait in rounds.
  std::size_t waits() const { return waits_; }
  call::AddOrder& adds() { return adds_; }
  const call::AddOrder& adds() const { return adds_; }

 private:
  using Due = std::pair<MonoTime, std::uint64_t>;

  Calls calls_;
  call::AddOrder adds_;
  // The entries of calls that have ended stay until they are due.
  std::priority_queue<Due, std::vector<Due>, std::greater<>> due_;
  std::uint64_t last_number_ = 0;
  std::size_t joined_jobs_ = 0, bytes_ = 0, waits_ = 0;
};

}  // namespace headrace::client
