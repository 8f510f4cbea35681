// TransferWatch: tells from a connection's byte counts whether calls or answers are still in
// transit. Such a call is not repeated, and does not count as stalled. A plain value.
//
// The node sends all answers and events in order. While many bytes arrive, an answer may therefore
// wait behind them. The client then says hello, and the greeting proves that no earlier answer waits.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/base/timers/calls.h"
#include "headrace/time.h"

namespace headrace::client {

class TransferWatch final {
 public:
  static constexpr Millis kSampleEvery{250};
  struct Counts {
    std::optional<std::uint64_t> acknowledged{};  // Empty unless the data lane has a backlog.
    std::uint64_t received = 0;
  };

  void sample(MonoTime now, const Counts& counts) {
    if (counts.acknowledged) sending_until_ = now + kAnswerFollowsWithin;
    if (last_.acknowledged && counts.acknowledged > last_.acknowledged) sent_at_ = now;
    if (counts.received >= last_.received + kManyBytes) {
      if (is_receiving(now)) received_at_ = now;
      receiving_until_ = now + kLongestGap;
    }
    last_ = counts;
    if (abandoned_ && (!counts.acknowledged || now >= end_of_hold(abandoned_->at)))
      abandoned_.reset();
  }
  void on_greeted() { receiving_until_ = {}; }

  // Programs repeat an add that has timed out, so new adds wait until its copy has left. They wait
  // only while the backlog advances, and for at most kLongestHold. `copy` is OpenCall::copy.
  void on_abandoned(MonoTime now, std::uint64_t call, std::uint64_t copy) {
    if (!abandoned_ || copy > abandoned_->copy) abandoned_ = {call, copy, now};
  }
  void on_answer(std::uint64_t call) {
    if (abandoned_ && call == abandoned_->call) abandoned_.reset();
  }
  // The data lane has delivered all copies up to this one.
  void on_delivered(std::uint64_t copy) {
    if (abandoned_ && copy >= abandoned_->copy) abandoned_.reset();
  }
  bool carries_abandoned() const { return abandoned_.has_value(); }

  bool is_sending(MonoTime now) const { return now < sending_until_; }
  bool is_receiving(MonoTime now) const { return now < receiving_until_; }
  // When the backlog in each direction last advanced.
  MonoTime sent_at() const { return sent_at_; }
  MonoTime received_at() const { return received_at_; }

 private:
  static constexpr Millis kAnswerFollowsWithin{1'250}, kLongestGap{3'000};
  static constexpr std::uint64_t kManyBytes = 2048;
  static constexpr Millis kLongestHold{120'000};

  struct Abandoned {
    std::uint64_t call, copy;
    MonoTime at;
  };

  MonoTime end_of_hold(MonoTime began) const {
    return std::min(began + kLongestHold, std::max(began, sent_at_) + timers::kTransferStall);
  }

  Counts last_;
  std::optional<Abandoned> abandoned_;
  MonoTime sending_until_{}, receiving_until_{}, sent_at_{}, received_at_{};
};

}  // namespace headrace::client
