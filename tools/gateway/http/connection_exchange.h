// ConnectionExchange: records the calls of any thread, until the server's thread carries them out.
// No callback is destroyed under the lock, because its captures may call the exchange.
#pragma once

#include <atomic>
#include <optional>
#include <utility>

#include "tools/gateway/http/server.h"
#include "transport/system/mutex.h"

namespace headrace::gateway {

class ConnectionExchange;

// The way to the server's thread. It may outlive the server, which then leaves `post` empty.
struct ServerMailbox {
  transport::Mutex mutex;
  std::function<void(std::shared_ptr<ConnectionExchange>)> post HEADRACE_GUARDED_BY(mutex);
};

class ConnectionExchange final : public Exchange,
                                 public std::enable_shared_from_this<ConnectionExchange> {
 public:
  struct Calls {
    std::function<void(std::string)> on_body{};
    std::optional<HttpResponse> response{};
    std::optional<std::string> stream_type{};
    std::string text{};
    bool ends_stream = false;
  };

  ConnectionExchange(HttpRequest request, std::uint64_t connection,
                     std::shared_ptr<ServerMailbox> mailbox)
      : request_(std::move(request)), connection_(connection), mailbox_(std::move(mailbox)) {}

  const HttpRequest& request() const override { return request_; }
  void read_body(std::function<void(std::string)> done) override {
    transport::MutexLock lock(mutex_);
    if (is_detached_ || is_finished_ || is_stream_) return;
    calls_.on_body.swap(done);
    notify(lock);
  }

  void respond(HttpResponse response) override {
    transport::MutexLock lock(mutex_);
    if (is_detached_ || is_finished_ || is_stream_) return;
    is_finished_ = true;
    calls_.response = std::move(response);
    notify(lock);
  }

  void begin_stream(std::string content_type) override {
    transport::MutexLock lock(mutex_);
    if (is_detached_ || is_finished_ || is_stream_) return;
    is_stream_ = true;
    calls_.stream_type = std::move(content_type);
    notify(lock);
  }

  std::uint64_t write(std::string_view text) override {
    transport::MutexLock lock(mutex_);
    written_ += text.size();
    const auto end = written_;
    if (is_detached_ || is_finished_) return end;
    const bool is_first = calls_.text.empty();
    calls_.text += text;
    if (is_first) notify(lock);
    return end;
  }

  std::uint64_t sent_bytes() const override { return sent_; }
  bool when_sent(std::uint64_t bytes, std::function<void()> sent) override {
    const transport::MutexLock lock(mutex_);
    if (sent_ >= bytes) return false;
    awaited_bytes_ = bytes;
    if (!is_detached_) on_sent_.swap(sent);
    return true;
  }

  void end_stream() override {
    transport::MutexLock lock(mutex_);
    if (is_detached_ || is_finished_) return;
    is_finished_ = true;
    calls_.ends_stream = true;
    notify(lock);
  }

  void on_close(std::function<void()> closed) override {
    transport::MutexLock lock(mutex_);
    if (is_finished_) return;
    if (!is_detached_) return on_close_.swap(closed);
    const transport::MutexLock mailbox_lock(mailbox_->mutex);
    if (!mailbox_->post) return;
    on_close_.swap(closed);
    mailbox_->post(shared_from_this());
  }

  // The functions below are for the server's thread.
  std::uint64_t connection() const { return connection_; }
  // Written text stays here until the stream has begun and `wants_text` is true, or the stream ends.
  Calls take_calls(bool wants_text) {
    const transport::MutexLock lock(mutex_);
    is_notified_ = false;
    Calls calls = std::exchange(calls_, {});
    if (!is_stream_ || !(wants_text || calls.ends_stream)) calls_.text.swap(calls.text);
    return calls;
  }

  void count_sent(std::size_t bytes) {
    std::function<void()> sent;
    transport::MutexLock lock(mutex_);
    sent_ += bytes;
    if (sent_ >= awaited_bytes_) sent.swap(on_sent_);
    lock.unlock();
    if (sent) sent();
  }

  // Discards the recorded calls and all later ones. Returns the callback of on_close() if it is due.
  std::function<void()> detach() {
    Calls discarded;
    std::function<void()> closed, sent;
    const transport::MutexLock lock(mutex_);
    is_detached_ = true;
    sent.swap(on_sent_);
    std::swap(discarded, calls_);
    closed.swap(on_close_);
    if (is_finished_) return {};
    return closed;
  }

 private:
  // Releases `lock` first, so that the server's thread does not wake only to wait for the lock.
  void notify(transport::MutexLock& lock) HEADRACE_UNCHECKED {
    if (std::exchange(is_notified_, true)) return;
    const auto self = shared_from_this();
    lock.unlock();
    const transport::MutexLock mailbox_lock(mailbox_->mutex);
    if (mailbox_->post) mailbox_->post(self);
  }

  const HttpRequest request_;
  const std::uint64_t connection_;
  const std::shared_ptr<ServerMailbox> mailbox_;
  std::atomic<std::uint64_t> sent_ = 0;
  transport::Mutex mutex_;
  Calls calls_ HEADRACE_GUARDED_BY(mutex_);
  std::function<void()> on_close_ HEADRACE_GUARDED_BY(mutex_);
  std::function<void()> on_sent_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t awaited_bytes_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t written_ HEADRACE_GUARDED_BY(mutex_) = 0;
  bool is_stream_ HEADRACE_GUARDED_BY(mutex_) = false;
  bool is_finished_ HEADRACE_GUARDED_BY(mutex_) = false;  // By respond() or end_stream().
  bool is_detached_ HEADRACE_GUARDED_BY(mutex_) = false;
  // The connection takes the handler's own calls without a notice.
  bool is_notified_ HEADRACE_GUARDED_BY(mutex_) = true;
};

}  // namespace headrace::gateway
