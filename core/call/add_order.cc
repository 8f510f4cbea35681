#include "core/call/add_order.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "headrace/limits/clients.h"

namespace headrace::call {

void AddOrder::open(std::uint64_t number, const Any& call) {
  const auto* jobs = std::get_if<AddJobs>(&call);
  const Add add{sizeof call + bytes_of(call), jobs != nullptr,
                jobs != nullptr && jobs->joined ? jobs->jobs.size() : 1};
  adds_.emplace_hint(adds_.end(), number, add);
}

std::optional<AddOrder::Next> AddOrder::next(MonoTime now) {
  if (adds_.empty() || adds_.rbegin()->first <= cursor_) return {};
  const auto at = adds_.upper_bound(cursor_);
  Add& add = at->second;
  if (calls_in_flight_ + add.calls > limits::kClientCalls) return {};  // A node refuses more.
  // An add that is larger than the window must still be sent, so the first add always passes.
  if (calls_in_flight_ > 0 && bytes_in_flight_ + add.bytes > window_) return {};
  if (at->first > highest_sent_) {
    // The receiver stores a new add at once, so it would overtake the adds that are looked up.
    if (looked_up_ > 0) return {};
    highest_sent_ = at->first;
  } else if (add.is_job_add && !std::exchange(add.looked_up, true)) {
    ++looked_up_;
  }
  cursor_ = at->first;
  calls_in_flight_ += add.calls;
  bytes_in_flight_ += add.bytes;
  if (repeat_at_ == kNever) keep_waiting(now);
  return Next{at->first, at == adds_.begin() ? 0 : std::prev(at)->first};
}

void AddOrder::prepare(const Next& next, Any& call, std::uint64_t caller) {
  *follows_of(call) = next.follows;
  Add& add = adds_.at(next.number);
  AddLabel& label = *label_of(call);
  // A repeat must keep its position, or the owner could not tell it from a later add.
  if (label.caller == 0) {
    label.caller = caller;
    label.position = std::exchange(next_position_, next_position_ + add.calls);
  }
  if (add.position == 0) add.position = label.caller == caller ? label.position : next_position_;
  if (label.caller == caller) label.oldest = adds_.begin()->second.position;
}

void AddOrder::answered(MonoTime now, std::uint64_t number) {
  const auto at = adds_.find(number);
  if (at == adds_.end()) return;
  if (window_ != kNoWindow) window_ = std::min(window_ + at->second.bytes, kWindowBytes);
  // The answers to later adds must not postpone the repeat of a lost oldest add.
  if (at == adds_.begin()) keep_waiting(now);
  give_up(number);
}

void AddOrder::give_up(std::uint64_t number) {
  const auto at = adds_.find(number);
  if (at == adds_.end()) return;
  if (number <= cursor_) {
    calls_in_flight_ -= at->second.calls;
    bytes_in_flight_ -= at->second.bytes;
  }
  if (at->second.looked_up) --looked_up_;
  adds_.erase(at);
  if (calls_in_flight_ == 0) repeat_at_ = kNever;
  if (adds_.empty()) window_ = kNoWindow;
}

void AddOrder::go_back(std::size_t window) {
  cursor_ = 0;
  calls_in_flight_ = bytes_in_flight_ = 0;
  window_ = window;
  repeat_at_ = kNever;
}

bool AddGate::passes(const Bytes& source, std::uint64_t number, std::uint64_t follows) {
  auto at = recent_.find(source);
  if (at == recent_.end()) {
    const auto old = older_.find(source);
    const std::uint64_t passed = old == older_.end() ? 0 : old->second;
    // Clearing the only table would make every active caller repeat its adds.
    if (recent_.size() >= kCallers) older_ = std::exchange(recent_, {});
    at = recent_.emplace(source, passed).first;
  }
  if (follows > at->second) return false;
  at->second = std::max(at->second, number);
  return true;
}

}  // namespace headrace::call
