// Verifier: checks the files of a host's open replica when the replica opens, and then regularly.
//
// The checks run on a thread of their own, hr-verify, which shares nothing with the store. So a
// check delays no commit and no reopening. Only the host's loop calls the Verifier, which never
// blocks except briefly in its destructor.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>

#include "nodes/replica/mailbox.h"
#include "nodes/replica/task_thread.h"

namespace headrace::hosting {

class Verifier final {
 public:
  static constexpr std::size_t kBytesPerSecond = 8 << 20;
  // The pause after a check lasts kRestFactor times as long as the check, within these bounds.
  static constexpr int kRestFactor = 20;
  static constexpr Millis kShortestRest{60'000};
  static constexpr Millis kLongestRest = std::chrono::hours{24};

  Verifier(std::filesystem::path database, std::shared_ptr<Mailbox> mailbox)
      : database_(std::move(database)), mailbox_(std::move(mailbox)) {}
  ~Verifier();
  Verifier(const Verifier&) = delete;
  Verifier& operator=(const Verifier&) = delete;

  // Call it in each turn while the replica is open. `hurry` ends the pause early.
  void turn(MonoTime now, bool hurry);
  // Call it when the replica closes. Abandons the running check, and forgets all results.
  void reset();

  // What the last complete check has found. Empty if the check has found nothing.
  const std::string& damage() const { return damage_; }
  // When the last check that found nothing began.
  MonoTime intact_at() const { return intact_at_; }

 private:
  struct Check;
  void finish(MonoTime now, const Result<std::string>& outcome);

  const std::filesystem::path database_;
  const std::shared_ptr<Mailbox> mailbox_;
  TaskThread task_thread_{"hr-verify"};
  std::shared_ptr<Check> running_;
  MonoTime began_{};
  MonoTime due_ = MonoTime::min();
  bool has_failed_ = false;
  std::string damage_;
  MonoTime intact_at_ = MonoTime::min();
};

}  // namespace headrace::hosting
