// TransferWatch: tells from a connection's byte counts whether calls or answers are still in
// transit. Such a call is not repeated, and does not count as stalled. A plain value.
//
// The node sends all answers and events in order. While many bytes arrive, an answer may therefore
// wait behind them. The client then says hello, and the greeting proves that no earlier answer waits.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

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
    if (!counts.acknowledged) abandoned_ = 0;
    if (counts.acknowledged) sending_until_ = now + kAnswerFollowsWithin;
    if (last_.acknowledged && counts.acknowledged > last_.acknowledged) sent_at_ = now;
    if (counts.received >= last_.received + kManyBytes) {
      if (is_receiving(now)) received_at_ = now;
      receiving_until_ = now + kLongestGap;
    }
    last_ = counts;
  }
  void on_greeted() { receiving_until_ = {}; }

  // Programs repeat an add that has timed out, so new adds wait until its copy has left.
  void on_abandoned(std::uint64_t call) { abandoned_ = std::max(abandoned_, call); }
  void on_answer(std::uint64_t call) {
    if (call == abandoned_) abandoned_ = 0;
  }
  bool carries_abandoned() const { return abandoned_ != 0; }

  bool is_sending(MonoTime now) const { return now < sending_until_; }
  bool is_receiving(MonoTime now) const { return now < receiving_until_; }
  // When the backlog in each direction last advanced.
  MonoTime sent_at() const { return sent_at_; }
  MonoTime received_at() const { return received_at_; }

 private:
  static constexpr Millis kAnswerFollowsWithin{1'250}, kLongestGap{3'000};
  static constexpr std::uint64_t kManyBytes = 2048;

  Counts last_;
  std::uint64_t abandoned_ = 0;
  MonoTime sending_until_{}, receiving_until_{}, sent_at_{}, received_at_{};
};

}  // namespace headrace::client
