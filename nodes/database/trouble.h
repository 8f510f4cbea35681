// Trouble: logs why rows wait, without flooding the log while the relay tries again. One thread.
#pragma once

#include "nodes/database/relay.h"

namespace headrace::database {

class Trouble final {
 public:
  explicit Trouble(Log note) : note_(std::move(note)) {}

  // Logs a new cause at once, and the same cause once a minute. The comparison ignores digits.
  void report(const std::string& cause, MonoTime now) {
    constexpr Millis kSayAgain{60'000};
    auto words = cause;
    std::erase_if(words, [](char c) { return c >= '0' && c <= '9'; });
    if (std::exchange(cause_, words) == words && now - reported_ < kSayAgain) return;
    reported_ = now;
    note_(LogCode::warning("relay.rows_waiting"), "rows wait, and the relay will retry: " + cause);
  }

  void end() {
    if (!std::exchange(cause_, {}).empty())
      note_(LogCode::info("relay.resumed"), "the relay has resumed");
  }

 private:
  const Log note_;
  std::string cause_;
  MonoTime reported_{};
};

}  // namespace headrace::database
