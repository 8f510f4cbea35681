// The invariants of job windows and byte windows.
#include "core/base/invariant.h"
#include "core/flow/byte_window.h"
#include "core/flow/window_receiver.h"
#include "core/flow/window_sender.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/windows.h"

namespace headrace {

void WindowSender::invariants() const {
  HEADRACE_INVARIANT(burned_ <= used_ && used_ <= limit_,
                     "A sender burns only credit that it uses, and uses only credit that it has.");
  HEADRACE_INVARIANT(passed_ <= sent() && heard_burned_ <= burned_,
                     "A receiver confirms no more than its sender has sent or burned.");
  HEADRACE_INVARIANT(limit_ - used_ <= limits::kHighWaterMark && want_ <= limits::kHighWaterMark,
                     "A sender holds and wants at most the credit of the largest window.");
  HEADRACE_INVARIANT(!away_ || flights_.empty(), "No item is in flight to a dead receiver.");
  const wire::ItemId newest{session_, sent()};
  flights_.for_each([&](const wire::ItemId& item, std::uint64_t) {
    HEADRACE_INVARIANT(item <= newest, "An item in flight has a number that was given out.");
  });
}

void WindowReceiver::invariants() const {
  std::uint64_t occupancy = 0, reserve = 0, finished = 0, short_senders = 0;
  for (const auto& entry : senders_) {
    const Sender& sender = entry.second;
    const Account& account = sender.account;
    HEADRACE_INVARIANT(account.passed + account.burned <= account.limit,
                       "A sender's passed and burned items fit into its credit.");
    HEADRACE_INVARIANT(account.session.counter <= sessions_,
                       "A sender's session is one that this window has opened.");
    std::uint64_t unfinished = 0;
    sender.items.for_each([&](const wire::ItemId&, Stage stage) {
      HEADRACE_INVARIANT(stage != Stage::kWaiting || account.session.exists(),
                         "No item waits to start after the session with its sender has ended.");
      unfinished += stage != Stage::kFinished ? 1 : 0;
    });
    HEADRACE_INVARIANT(
        sender.held == unfinished && sender.finished == sender.items.size() - unfinished,
        "A sender's counts of held and finished items match its list.");
    HEADRACE_INVARIANT(
        sender.counted_reserve == account.reserve() && sender.counted_short == is_short(sender),
        "The totals of a window contain the present account of each sender.");
    occupancy += sender.held;
    reserve += sender.counted_reserve;
    finished += sender.finished;
    short_senders += sender.counted_short ? 1 : 0;
  }
  HEADRACE_INVARIANT(occupancy_ == occupancy && reserve_ == reserve && finished_ == finished &&
                         short_ == short_senders,
                     "The totals of a window are the sums over its senders.");
  HEADRACE_INVARIANT(marks_.low < marks_.high, "The low watermark is below the high watermark.");
  HEADRACE_INVARIANT(
      occupancy_ <= limits::kHighWaterMark && senders_.size() <= limits::kWindowSenders,
      "A window stays within the limits on its items and its senders.");
  HEADRACE_INVARIANT(dropped_.empty() || changed_, "The next collect() reports dropped items.");
}

void ByteWindowSender::invariants() const {
  HEADRACE_INVARIANT(released_ <= passed_ && passed_ <= used_,
                     "Bytes are sent before they arrive, and arrive before they are released.");
  HEADRACE_INVARIANT(session_.exists() || used_ == 0, "No byte is sent without a session.");
}

void ByteWindowReceiver::invariants() const {
  HEADRACE_INVARIANT(released_ <= passed_, "Only bytes that have arrived are released.");
  HEADRACE_INVARIANT(session_.exists() || held() == 0, "No byte is held without a session.");
  HEADRACE_INVARIANT(told_progress_ <= progress_, "A sender is told only of real progress.");
}

}  // namespace headrace
