#include "nodes/replica/verifier.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include "core/store/live_check.h"

namespace headrace::hosting {
namespace {

// An abandoned check ends at once, unless the disk hangs.
constexpr Millis kCheckEndsWithin{200};

}  // namespace

// What the loop shares with hr-verify.
struct Verifier::Check {
  std::mutex mutex;  // Guards all that follows.
  std::condition_variable changed;
  bool abandoned = false;
  std::optional<Result<std::string>> outcome;

  bool pace(std::size_t bytes) {
    const Micros pause{static_cast<Micros::rep>(bytes * 1'000'000 / kBytesPerSecond)};
    std::unique_lock lock(mutex);
    return !changed.wait_for(lock, pause, [this] { return abandoned; });
  }
  void run(const std::filesystem::path& database) {
    auto found = check_live_files(database, [this](std::size_t bytes) { return pace(bytes); });
    const std::lock_guard lock(mutex);
    outcome = std::move(found);
  }
  std::optional<Result<std::string>> take_outcome() {
    const std::lock_guard lock(mutex);
    return std::exchange(outcome, std::nullopt);
  }
  void abandon() {
    const std::lock_guard lock(mutex);
    abandoned = true;
    changed.notify_all();
  }
};

Verifier::~Verifier() {
  reset();
  task_thread_.close(kCheckEndsWithin);
}

void Verifier::turn(MonoTime now, bool hurry) {
  if (running_) {
    if (const auto outcome = running_->take_outcome()) finish(now, *outcome);
  } else if (now >= due_ || (hurry && !has_failed_)) {
    began_ = now;
    running_ = std::make_shared<Check>();
    task_thread_.add([check = running_, database = database_, mailbox = mailbox_] {
      check->run(database);
      mailbox->wake();
    });
  }
  // Without a thread, the check waits for a later turn.
  if (running_) static_cast<void>(task_thread_.start());
}

void Verifier::finish(MonoTime now, const Result<std::string>& outcome) {
  running_.reset();
  const bool failed_before = std::exchange(has_failed_, !outcome);
  if (!outcome) {
    due_ = now + kShortestRest;
    if (failed_before) return;
    return mailbox_->note(
        LogCode::warning("replica.not_verified"),
        "cannot verify this host's replica, and will try again: " + outcome.error().message);
  }
  due_ = now + std::clamp<Nanos>(kRestFactor * (now - began_), kShortestRest, kLongestRest);
  damage_ = *outcome;
  if (damage_.empty()) intact_at_ = began_;
}

void Verifier::reset() {
  if (running_) std::exchange(running_, nullptr)->abandon();
  due_ = intact_at_ = MonoTime::min();
  has_failed_ = false;
  damage_.clear();
}

}  // namespace headrace::hosting
