// ConnectionExchange: records the calls of any thread, until the server's thread carries them out.
#pragma once

#include <atomic>
#include <optional>
#include <utility>

#include "tools/gateway/server.h"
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
  void read_body(std::function<void(std::string)> done) override;
  void respond(HttpResponse response) override;
  void begin_stream(std::string content_type) override;
  std::uint64_t write(std::string_view text) override;
  std::uint64_t sent_bytes() const override { return sent_; }
  void end_stream() override;
  void on_close(std::function<void()> closed) override;

  // The functions below are for the server's thread.
  std::uint64_t connection() const { return connection_; }
  // Written text stays here until the stream has begun and `wants_text` is true, or the stream ends.
  Calls take_calls(bool wants_text);
  void count_sent(std::size_t bytes) { sent_ += bytes; }
  // Discards the recorded calls and all later ones. Returns the callback of on_close() if it is due.
  std::function<void()> detach();

 private:
  void notify(transport::MutexLock& lock) HEADRACE_UNCHECKED;

  const HttpRequest request_;
  const std::uint64_t connection_;
  const std::shared_ptr<ServerMailbox> mailbox_;
  std::atomic<std::uint64_t> sent_ = 0;
  transport::Mutex mutex_;
  Calls calls_ HEADRACE_GUARDED_BY(mutex_);
  std::function<void()> on_close_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t written_ HEADRACE_GUARDED_BY(mutex_) = 0;
  bool is_stream_ HEADRACE_GUARDED_BY(mutex_) = false;
  bool is_finished_ HEADRACE_GUARDED_BY(mutex_) = false;  // By respond() or end_stream().
  bool is_detached_ HEADRACE_GUARDED_BY(mutex_) = false;
  // The connection takes the handler's own calls without a notice.
  bool is_notified_ HEADRACE_GUARDED_BY(mutex_) = true;
};

}  // namespace headrace::gateway
