// Reachability: whether the owner's messages get through to the consumer of one window.
//
// Membership cannot detect this, because a node stays alive while any member reaches its control
// port. A busy consumer still answers every query, so unanswered queries reveal a broken control
// lane. A consumer that answers, but confirms no job, reveals a blocked data lane. A consumer that
// waits for acknowledgements sends unasked, so only repeated results reveal a broken control lane.
//
// While the data lane is blocked, the window gets no jobs. The owner first writes off the jobs that
// have not arrived, with a mark on the control lane. The consumer then hands those jobs back, and
// drops them if they arrive later. After that, the owner skips one item number as a probe. Only a
// mark on the data lane can make that number pass, which proves that the lane works again.
//
// Owned by a Window, and called by the owner's thread. Time is counted in window periods, so an
// owner that was stalled blames no consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/flow/window_sender.h"
#include "core/job/contact.h"
#include "headrace/time.h"

namespace headrace::job {

class Reachability final {
 public:
  // In ascending order of severity.
  enum class Status : std::uint8_t {
    kGood,
    kJobsLate,    // The consumer answers, but a job is slow to arrive.
    kAcksLate,    // The consumer keeps repeating results that the owner has acknowledged.
    kAnswerLate,  // The consumer may be new, paused or unreachable.
    kDataBlocked,
    kUnreachable,
  };
  // What the owner has to do for the jobs that have not arrived.
  enum class Step : std::uint8_t {
    kNone,
    kWriteOff,  // Send a mark on the control lane.
    kGiveUp,    // Those marks have not arrived for a whole lease. Treat the jobs as lost.
  };
  struct Facts {
    Nanos silence{};  // Since the consumer's last message.
    Millis lease{};
    std::size_t bytes = 0;                        // Of the large jobs that have not arrived.
    bool suspect = false, is_connecting = false;  // As in Contact.
  };

  void on_heard() { unanswered_ = 0; }
  void on_repeated_result();
  // Takes the probe from `sender` when a probe is due.
  Step on_period(WindowSender& sender, const Facts& facts);

  Status status() const;
  bool data_blocked() const { return blocked_; }
  bool needs_probe() const { return blocked_ && probe_.n == 0; }  // A probe takes one credit.

 private:
  // How many periods a job may take to arrive before the data lane counts as blocked.
  std::uint64_t patience(std::size_t bytes) const;
  Step recover(WindowSender& sender, bool answers, Millis lease);

  unsigned unanswered_ = 0;        // Periods in which the owner waited for an answer.
  std::uint64_t undelivered_ = 0;  // Periods in which the consumer answered and no item passed.
  unsigned writing_off_ = 0;       // Periods in which the consumer answered but missed the marks.
  std::optional<std::uint64_t> since_repeat_{};  // Periods since the last repeated result.
  std::uint64_t repeating_ = 0;  // Periods from the first repeated result to the last one.
  unsigned recoveries_ = 0;
  bool blocked_ = false;
  wire::ItemId passed_{};  // At the last period.
  wire::ItemId probe_{};
};

// A sentence that names both nodes and says what to do. Empty for kGood.
std::string explain(Reachability::Status status, const Contact& owner, const Contact& consumer);

}  // namespace headrace::job
