// OutcomeRoom: keeps the outcomes of jobs from using up the disk's reserve.
//
// An outcome has lasting bytes, which stay until other work finishes (a part's result, the jobs and
// events that a handler adds, an error), and passing bytes, which give way (any other result). On a
// disk without room, lasting bytes get one small allowance, and passing bytes are taken as slowly
// as the store reclaims them. Jobs do not start if their topic's last outcome would not fit again,
// so that their workers stay free for the jobs that make room. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/turn/turn.h"

namespace headrace::job {

class OutcomeRoom final {
 public:
  struct Size {
    std::uint64_t lasting = 0, passing = 0;
  };
  enum class Start : std::uint8_t { kNow, kAfterOthers, kWhenFreed };

  void set_disk(bool room, std::uint64_t spare_bytes);  // See Store::room().
  // If true, every outcome fits, and the functions below need not be called.
  bool is_ample() const { return room_ && spare_ > kAmple; }

  // Returns false if the outcome must wait. Otherwise counts it as written.
  bool take(MonoTime now, Size size);
  // Remembers the lasting bytes of the topic's newest success.
  void expect(const std::string& topic, std::uint64_t lasting);
  Start may_start(const std::string& topic, std::uint64_t running);
  // Returns true once when a topic that had to wait for freed space can start again.
  bool take_release();
  bool has_stalled_topics() const { return has_stalled_; }
  void on_resumed() { has_stalled_ = false; }
  // Logs at most once a minute that the jobs of `topic` wait.
  void log_wait(Turn& turn, const std::string& topic, std::uint64_t bytes = 0);

 private:
  static constexpr std::uint64_t kAmple = 1 << 30, kAllowance = 1 << 20;

  struct Topic {
    std::uint64_t lasting = 0;
    bool waits = false;
  };

  bool is_spare(std::uint64_t bytes, std::uint64_t unseen) const;
  bool fits(std::uint64_t lasting) const { return lasting <= allowance_ || is_spare(lasting, 0); }

  bool room_ = true, has_stalled_ = false, has_changed_ = false, is_release_due_ = false;
  std::uint64_t spare_ = UINT64_MAX, allowance_ = kAllowance;
  std::uint64_t unseen_ = 0;  // Taken, but possibly not yet missing from `spare_`.
  MonoTime unseen_until_{}, next_passing_{}, next_log_{};
  std::map<std::string, Topic> topics_;
};

}  // namespace headrace::job
