// Stream: an open response to which the gateway writes lines. Any thread.
#pragma once

#include <atomic>
#include <mutex>

#include "headrace/limits/gateway.h"
#include "nodes/threads/clock.h"
#include "tools/gateway/request.h"

namespace headrace::gateway {

class Stream final {
 public:
  explicit Stream(const Request& request)
      : exchange_(request.exchange), token_(request.token), keys_(request.keys) {}

  const Token& token() const { return *token_; }
  Keys keys() const { return keys_; }
  bool is_open() const { return is_open_; }
  std::uint64_t sent_bytes() const { return exchange_->sent_bytes(); }
  std::uint64_t unsent_bytes() const {
    const std::lock_guard lock(mutex_);
    return written_ - sent_bytes();
  }

  // Returns the value that sent_bytes() has when `text` has left.
  std::uint64_t write(std::string_view text) {
    const std::lock_guard lock(mutex_);
    written_at_ = runtime::mono_now();
    return written_ = exchange_->write(text);
  }

  // Returns false if fewer than `most` bytes are unsent. Otherwise calls `has_room` when they are.
  bool await_room(std::uint64_t most, std::function<void()> has_room) {
    const std::lock_guard lock(mutex_);
    return written_ >= most && exchange_->when_sent(written_ - most + 1, std::move(has_room));
  }

  void ping_if_idle(std::string_view text) {
    if (runtime::mono_now() - written_at_.load() >= kPingEvery && unsent_bytes() == 0) write(text);
  }

  void close() {
    if (is_open_.exchange(false)) exchange_->end_stream();
  }

 private:
  const ExchangePtr exchange_;
  const TokenPtr token_;
  const Keys keys_;
  std::atomic<bool> is_open_{true};
  std::atomic<MonoTime> written_at_{};
  mutable std::mutex mutex_;
  std::uint64_t written_ = 0;
};

// The refusals of a new stream.
inline tl::unexpected<Error> shutting_down() {
  return fail(Code::kClosed, "the gateway is shutting down");
}
inline tl::unexpected<Error> too_many_streams() {
  return fail(Code::kFull, "the gateway already has " + std::to_string(limits::kGatewayStreams) +
                               " streams of this kind; close one, or start another gateway");
}

}  // namespace headrace::gateway
