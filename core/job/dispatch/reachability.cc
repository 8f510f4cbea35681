#include "core/job/dispatch/reachability.h"

#include <algorithm>

#include "core/flow/period.h"

namespace headrace::job {
namespace {

constexpr unsigned kPeriodsUntilLate = 10;
// Long enough for membership to suspect a paused process first.
constexpr unsigned kPeriodsUntilUnreachable = 50;
// A consumer that has just been silent for this long may be paused, so its data lane is not blamed.
constexpr Millis kAnswersWithin{500};
// The slowest link that a large job is given time for: 64,000 bytes a second.
constexpr std::size_t kSlowestBytesPerPeriod = 6'400;
constexpr unsigned kMostDoublings = 10;
constexpr unsigned kPeriodsUntilAcksLate = 20;
// A consumer repeats an unacknowledged result at least every five seconds.
constexpr unsigned kPeriodsBetweenRepeats = 60;

std::string loopback_advice(const Contact& owner, const Contact& consumer) {
  if (owner.loopback == consumer.loopback) return {};
  return "; node " + (consumer.loopback ? consumer : owner).name +
         " listens only on loopback, so if the nodes are on different machines, start " +
         (consumer.loopback ? "the worker" : "that node") + " with --lan (Python: lan=True)";
}

// A leaf has dialled the owner, so no port of the leaf can be the cause.
std::string explain_for_leaf(Reachability::Status status, const std::string& owner,
                             const Contact& leaf) {
  const bool is_late = status < Reachability::Status::kDataBlocked;
  return owner + (is_late ? " is waiting for" : " gets no answer from") +
         " the consumer on the leaf " + leaf.name +
         (is_late ? ""
                  : "; check that the leaf can connect to all ports of " + owner +
                        ", and whether the network is overloaded");
}

}  // namespace

void Reachability::on_repeated_result() {
  repeating_ += since_repeat_.value_or(0);
  since_repeat_ = 0;
}

Reachability::Step Reachability::on_period(WindowSender& sender, const Facts& facts) {
  if (sender.away()) return Step::kNone;
  const auto most = facts.suspect ? kPeriodsUntilLate : kPeriodsUntilUnreachable;
  if (sender.awaits_answer() && unanswered_ < most) ++unanswered_;

  const bool answers = facts.silence < kAnswersWithin;
  const wire::ItemId passed{sender.session(), sender.passed()};
  // Over a long link, the handshake alone takes as long as a job may.
  if (!sender.awaits_arrival() || passed != passed_ || facts.is_connecting) {
    undelivered_ = 0;
  } else if (answers) {
    ++undelivered_;
  }
  if (since_repeat_ && (passed != passed_ || ++*since_repeat_ > kPeriodsBetweenRepeats)) {
    since_repeat_.reset();
    repeating_ = 0;
  }
  passed_ = passed;
  if (undelivered_ >= patience(facts.bytes)) blocked_ = true;
  return blocked_ ? recover(sender, answers, facts.lease) : Step::kNone;
}

// A very slow lane looks blocked. Each recovery doubles the timeout, so that its jobs do arrive.
std::uint64_t Reachability::patience(std::size_t bytes) const {
  return std::uint64_t{kPeriodsUntilUnreachable + bytes / kSlowestBytesPerPeriod} << recoveries_;
}

Reachability::Step Reachability::recover(WindowSender& sender, bool answers, Millis lease) {
  if (probe_.session != sender.session()) probe_ = {};
  if (probe_.n != 0) {
    if (sender.passed() < probe_.n) return Step::kNone;
    blocked_ = false;
    probe_ = {};
    undelivered_ = 0;
    recoveries_ = std::min(recoveries_ + 1, kMostDoublings);
    return Step::kNone;
  }
  if (sender.passed() == sender.sent()) {
    writing_off_ = 0;
    if (sender.credit() > 0) probe_ = sender.skip_item();
    return Step::kNone;
  }
  if (answers) ++writing_off_;
  if (writing_off_ * kWindowPeriod <= lease) return Step::kWriteOff;
  writing_off_ = 0;
  return Step::kGiveUp;
}

Reachability::Status Reachability::status() const {
  if (unanswered_ >= kPeriodsUntilUnreachable) return Status::kUnreachable;
  if (blocked_) return Status::kDataBlocked;
  if (unanswered_ >= kPeriodsUntilLate) return Status::kAnswerLate;
  if (repeating_ >= kPeriodsUntilAcksLate) return Status::kAcksLate;
  return undelivered_ >= kPeriodsUntilLate ? Status::kJobsLate : Status::kGood;
}

std::string explain(Reachability::Status status, const Contact& owner, const Contact& consumer) {
  using Status = Reachability::Status;
  const auto at = [&](const std::string& endpoint) {
    return "the consumer on node " + consumer.name + " at " + endpoint;
  };
  const auto subject = "node " + owner.name;
  if (consumer.leaf && status != Status::kGood) return explain_for_leaf(status, subject, consumer);
  const auto advice = loopback_advice(owner, consumer);
  switch (status) {
    case Status::kGood: break;
    case Status::kJobsLate:
      return subject + " is waiting for jobs to arrive at " + at(consumer.data_endpoint);
    case Status::kAcksLate:
      return subject + " is waiting for its acknowledgements to arrive at " +
             at(consumer.endpoint) +
             "; open that node's ports in the firewall, or check whether the disk of " + subject +
             " is stalled";
    case Status::kAnswerLate:
      return subject + " is waiting for an answer from " + at(consumer.endpoint) + advice;
    case Status::kDataBlocked:
      return subject + " cannot reach the data port of " + at(consumer.data_endpoint) +
             "; open this port in the firewall, or check whether the network is overloaded";
    case Status::kUnreachable:
      return subject + " cannot reach " + at(consumer.endpoint) +
             (advice.empty() ? "; check that each node can connect to the other's ports" : advice);
  }
  return {};
}

}  // namespace headrace::job
